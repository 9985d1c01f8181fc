"""Records when each membership change of a simulated run started."""

from __future__ import annotations

from dataclasses import dataclass
from math import inf

from raftsim.check.expected_state import LEADER, ExpectedState, ReferenceLog
from raftsim.raft.config import Config
from raftsim.sim.world import World
from raftsim.trace.events import CONFIG, Event


def expected_state(world: World) -> ExpectedState:
    """Return the checkers' record of every server's log, including those of servers that are down."""
    assert world.judges is not None
    return world.judges.expected


@dataclass(frozen=True, slots=True)
class ConfigEntry:
    """A configuration that a leader appended. `started` is when the change that chose its voters started."""

    index: int
    term: int
    config: Config
    started: float


class ChangeHistory:
    def __init__(self, world: World) -> None:
        self._world = world
        self._entries: dict[tuple[int, int], ConfigEntry] = {}  # by index and term
        world.listeners[CONFIG].append(self._record)

    def started(self, log: ReferenceLog, index: int) -> float:
        """Return the start of the change that chose the voters in effect at `index`, or -inf for the initial voters."""
        config_index, _ = log.config_at(index)
        entry = self._entries.get((config_index, log.terms[config_index]))
        return -inf if entry is None else entry.started

    def pending(self) -> list[ConfigEntry]:
        """Return the uncommitted configurations that may still be committed."""
        committed = expected_state(self._world).committed
        last_term, last_index = committed.end
        return [entry for entry in self._entries.values() if entry.index > last_index and entry.term >= last_term]

    def _record(self, event: Event) -> None:
        server = expected_state(self._world).node(event.node)
        if server.role != LEADER:
            return
        index, config = event.subject.index, event.subject.config
        previous_index, previous = server.log.config_at(index - 1)
        if previous_index > server.commit:  # a rollback restores the voters of an earlier change
            started = self.started(server.log, previous_index - 1)
        elif previous.joint or previous.voters == config.voters:  # the second half of a change, or only non-voters
            started = self.started(server.log, previous_index)
        else:
            started = event.time
        self._entries[index, server.term] = ConfigEntry(index, server.term, config, started)
