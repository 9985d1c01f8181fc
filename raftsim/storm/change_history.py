"""Records when each membership change in a simulated run started, who confirmed it, and if it was abandoned."""

from dataclasses import dataclass
from math import inf

from raftsim.check.expected_state import LEADER, ExpectedState
from raftsim.check.reference_log import ReferenceLog
from raftsim.raft.config import Config
from raftsim.raft.messages import TimeoutNow
from raftsim.sim.world import World
from raftsim.storm.confirmations import Confirmations
from raftsim.trace.events import CONFIG, ROLE, SEND, START, Event


def expected_state(world: World) -> ExpectedState:
    """Return the checkers' record of every server's log, even if the server is down."""
    assert world.checkers is not None
    return world.checkers.expected


@dataclass(frozen=True, slots=True)
class ChangeStart:
    """When a change to the voters started, and the IDs of the servers that had confirmed it (confirmations.py)."""

    time: float
    confirmed_by: frozenset[str]


@dataclass(slots=True)
class ConfigEntry:
    """A configuration that a leader appended after `previous`.

    `start` describes the change that chose this configuration's voters. `abandoned` means that the leader stepped
    down or transferred leadership while this was its latest configuration and still uncommitted.
    """

    index: int
    term: int
    config: Config
    previous: Config
    start: ChangeStart
    abandoned: bool = False


class ChangeHistory:
    def __init__(self, world: World) -> None:
        self._world = world
        self._confirmations = Confirmations(world)
        self._entries: dict[tuple[int, int], ConfigEntry] = {}  # keyed by index and term
        self._latest: dict[str, ConfigEntry] = {}  # each current leader's latest entry, keyed by name
        world.listeners[CONFIG].append(self._record)
        world.listeners[ROLE].append(self._on_role)
        world.listeners[SEND, TimeoutNow].append(self._on_transfer)
        world.listeners[START].append(self._on_start)

    def entry_at(self, log: ReferenceLog, index: int) -> ConfigEntry | None:
        """Return the configuration in effect at `index`, or None for the initial one."""
        config_index, _ = log.config_at(index)
        return self._entries.get((config_index, log.terms[config_index]))

    def start_at(self, log: ReferenceLog, index: int) -> ChangeStart:
        """Return the start of the change that chose the voters at `index`. Its time is -inf for the initial voters."""
        entry = self.entry_at(log, index)
        return ChangeStart(-inf, frozenset()) if entry is None else entry.start

    def latest(self, leader: str) -> ConfigEntry | None:
        """Return the last configuration that a current leader has appended."""
        return self._latest.get(leader)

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
        if previous_index > server.commit:  # a rollback restores the voter set from an earlier change
            start = self.start_at(server.log, previous_index - 1)
        # The second half of a joint change, or a change that only affects non-voters.
        elif previous.joint or previous.voters == config.voters:
            start = self.start_at(server.log, previous_index)
        else:
            start = ChangeStart(event.time, self._confirmations.voters_for(event.node, previous, config))
        entry = ConfigEntry(index, server.term, config, previous, start)
        self._entries[index, server.term] = entry
        self._latest[event.node] = entry

    def _on_role(self, event: Event) -> None:
        entry = self._latest.pop(event.node, None)
        # A higher term means that the leader was deposed and didn't step down voluntarily.
        if entry is not None and event.subject.term == entry.term:
            self._abandon(event.node, entry)

    def _on_transfer(self, event: Event) -> None:
        if event.node in self._latest:
            self._abandon(event.node, self._latest[event.node])

    def _on_start(self, event: Event) -> None:
        self._latest.pop(event.node, None)

    def _abandon(self, leader: str, entry: ConfigEntry) -> None:
        if entry.index > expected_state(self._world).node(leader).commit:
            entry.abandoned = True
