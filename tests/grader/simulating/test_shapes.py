"""Each common bug is found within 300 seeds in every shape of Raft in which it can do harm, and correct Rafts pass."""

import pytest

from tests.grader.held_out import HELD_OUT, held_out
from tests.grader.injected_bugs import BUGS
from tests.grader.shapes import COMMITS_WHOLE_LOG, SHAPES, first_failing_seed, harmless_because, shaped

pytestmark = pytest.mark.integration


HARMFUL = [(shape, bug) for shape in SHAPES for bug in BUGS if not harmless_because(shape, bug)]
HELD_OUT_BUGS = [(file, bug) for file, bugs in HELD_OUT.items() for bug in bugs]
# The bugs that need more than the default of three servers.
SERVERS = {
    "half of an even cluster is a majority": 4,
    # With three servers, any one vote completes a majority.
    "a duplicated vote counts twice": 5,
    "counts a vote twice": 5,
    # With three servers, the leader and any one follower are a majority, so what a follower has acknowledged is rarely
    # overwritten afterward.
    "replies from older terms count": 5,
    "counts old replies": 5,
    "matchIndex survives an election": 5,
}


@pytest.mark.parametrize("shape", SHAPES)
def test_correct_shape_passes(shape) -> None:
    assert first_failing_seed(shaped(shape), 6) is None


@pytest.mark.parametrize("shape", ["batches", "pipelined"])
def test_committing_a_stale_tail_is_found_despite_batching(shape) -> None:
    assert first_failing_seed(shaped(shape, COMMITS_WHOLE_LOG)) is not None


def test_unsaved_vote_is_found_without_reading_the_messages(tmp_path) -> None:
    assert first_failing_seed(held_out(tmp_path, "terse_raft.py", "doesn't save its vote")) is not None


def test_bug_that_needs_reordering_during_catch_up_is_found(tmp_path) -> None:
    assert first_failing_seed(held_out(tmp_path, "ticking_raft.py", "heartbeats skip the log check")) is not None


@pytest.mark.exhaustive
@pytest.mark.soak
@pytest.mark.timeout(0)
@pytest.mark.parametrize(("shape", "bug"), HARMFUL)
def test_bug_is_found_in_every_shape(shape, bug) -> None:
    assert first_failing_seed(shaped(shape, bug), servers=SERVERS.get(bug, 3)) is not None


@pytest.mark.exhaustive
@pytest.mark.soak
@pytest.mark.timeout(0)
@pytest.mark.parametrize(("file", "bug"), [*((file, "") for file in HELD_OUT), *HELD_OUT_BUGS])
def test_held_out_raft_fails_only_with_a_bug(tmp_path, file, bug) -> None:
    seed = first_failing_seed(held_out(tmp_path, file, bug), servers=SERVERS.get(bug, 3))
    assert (seed is not None) == bool(bug)
