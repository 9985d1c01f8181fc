"""Traces for the invariant of linearizable reads."""

import pytest

from raftsim.server.requests import Outcome, Query
from raftsim.trace.events import OUTCOME, READ, REQUEST
from tests.check.story import TALES, Story, Tale, breaks, judge, keeps


@pytest.mark.parametrize("tale", TALES[__name__])
def test_trace_has_expected_violations(tale: Tale) -> None:
    judge(tale)


@breaks("read index")
def read_confirmed_below_what_was_committed(story: Story) -> None:
    story.lead_and_commit()
    story.tell("n1", REQUEST, (7, Query(("get",))))
    story.tell("n1", READ, (7, 1))


@breaks("read index")
def read_answered_before_it_was_applied(story: Story) -> None:
    story.lead_and_commit()
    story.tell("n1", REQUEST, (7, Query(("get",))))
    story.tell("n1", READ, (7, 2))
    story.tell("n1", OUTCOME, (7, Outcome("ok")))


@keeps
def stale_read(story: Story) -> None:
    story.lead_and_commit()
    story.tell("n3", REQUEST, (7, Query(("get",), stale=True)))
    story.tell("n3", OUTCOME, (7, Outcome("ok")))


@keeps
def linearizable_read(story: Story) -> None:
    story.lead_and_commit()
    story.apply("n1", 1)
    story.tell("n1", REQUEST, (7, Query(("get",))))
    story.tell("n1", READ, (7, 2))
    story.apply("n1", 2)
    story.tell("n1", OUTCOME, (7, Outcome("ok")))
