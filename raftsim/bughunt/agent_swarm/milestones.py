"""States that last only milliseconds, so that faults at random times rarely hit them.

A run counts each milestone, and a fault can wait for one by using its name as the `trigger`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final, NamedTuple

from raftsim.bughunt.agent_swarm.oracle.server_run import View
from raftsim.raft.roles import LEADER
from raftsim.trace.events import CONFIG


class Milestone(NamedTuple):
    """A milestone can occur at events of one `kind`. `test` gets the server's views before and after the event."""

    fact: str
    kind: str
    test: Callable[[View, View], bool]


def _appends(_: View, after: View) -> bool:
    return after.role == LEADER


def _narrows_quorum(before: View, after: View) -> bool:
    """A joint configuration, or an even number of voters after an odd one, accepts fewer quorums."""
    old, new = before.config, after.config
    is_narrower = new.joint or (len(old.voters) % 2, len(new.voters) % 2) == (1, 0)
    return after.role == LEADER and is_narrower and not old.joint and not _rolls_back(before, after)


def _rolls_back(before: View, after: View) -> bool:
    """Only a rollback may follow a configuration that isn't committed."""
    return after.role == LEADER and before.config_index > before.commit_index


MILESTONES: Final[Mapping[str, Milestone]] = {
    "change": Milestone("a leader appended a configuration", CONFIG, _appends),
    "narrowing": Milestone("a leader narrowed the quorum", CONFIG, _narrows_quorum),
    "rollback": Milestone("a leader rolled a change back", CONFIG, _rolls_back),
}
KINDS: Final = frozenset(milestone.kind for milestone in MILESTONES.values())


def reached(kind: str, before: View, after: View) -> list[str]:
    """Return the names of the milestones that a server has reached with an event."""
    return [name for name, milestone in MILESTONES.items() if milestone.kind == kind and milestone.test(before, after)]
