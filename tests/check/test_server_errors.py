"""Traces for the invariant that no exception escapes a server."""

import pytest

from raftsim.trace.events import ERROR, HALT
from tests.check.story import TALES, Story, Tale, breaks, judge, keeps


@pytest.mark.parametrize("tale", TALES[__name__])
def test_trace_has_expected_violations(tale: Tale) -> None:
    judge(tale)


@breaks("no exception")
def server_fails(story: Story) -> None:
    story.tell("n1", ERROR, "AssertionError: index 3")


@breaks("no exception")
def server_stops_because_a_snapshot_has_no_space(story: Story) -> None:
    story.tell("n1", HALT, "n1/raft/snapshots/1-5.snap.tmp: No space left on device")


@keeps
def server_stops_because_the_log_has_no_space(story: Story) -> None:
    story.tell("n1", HALT, "n1/raft/wal/0000000002.wal.tmp: No space left on device (the log takes no more writes)")
