"""Reads the servers' disks, to decide without asking the servers whether they should be able to elect a leader."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from raftsim.agent.stored_state import read_stored_state
from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.agent_sim.world import AgentWorld
from raftsim.raft.config import Config
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.identity import Identity
from raftsim.server.storage.inspection import inspect


@dataclass(frozen=True)
class StoredLog:
    """`end` is the last entry's term and index. `incarnation` is 0 for a founder.

    `previous_config` is the configuration that `config` replaced, or the same one if the disk has no other.
    """

    name: str
    identity: Identity
    incarnation: int
    end: tuple[int, int]
    config: Config
    previous_config: Config
    snapshot_index: int
    term: int

    def has_vote_in(self, config: Config) -> bool:
        """A configuration lists a founder either with 0 or with its disk's own incarnation."""
        id = self.identity.server_id
        return config.has_vote(id, self.incarnation) or config.has_vote(id, self.identity.incarnation)

    @property
    def has_had_leader(self) -> bool:
        return self.end[0] > 0


def logs_by_history(world: AgentWorld, names: Iterable[str]) -> list[list[StoredLog]]:
    """Return the logs of each history. The history most worth keeping comes first, as does the newest log in each."""
    histories: dict[str, list[StoredLog]] = {}
    logs = [log for name in names if (log := _read(world, name))]
    for log in sorted(logs, key=lambda log: log.end, reverse=True):
        histories.setdefault(log.identity.known_history.id, []).append(log)

    def worth(logs: list[StoredLog]) -> tuple[bool, bool, int]:
        return logs[0].has_had_leader, can_elect(logs), logs[0].identity.known_history.recoveries

    return sorted(histories.values(), key=worth, reverse=True)


def has_data(world: AgentWorld, name: str) -> bool:
    """Return whether a server would resume from its log, whatever its bootstrap settings say."""
    return read_stored_state(SERVER_DIR, world.disk(name).files, segment_bytes=0).has_data


def can_elect(logs: Sequence[StoredLog]) -> bool:
    """Return whether one of these servers would win an election under its own configuration."""
    return any(_would_win(candidate, logs) for candidate in logs)


def _would_win(candidate: StoredLog, logs: Sequence[StoredLog]) -> bool:
    if not any(map(candidate.has_vote_in, (candidate.config, candidate.previous_config))):
        return False  # A server only campaigns if it has a vote, or if the change that took it may be uncommitted.
    started = {*dict(candidate.identity.started), *(log.identity.server_id for log in logs)}
    if candidate.term == 0 and not started.issuperset(candidate.config.voters):
        return False  # The first election waits for every initial server.
    return is_quorum([log for log in logs if log.end <= candidate.end], [candidate.config])


def is_quorum(logs: Sequence[StoredLog], configs: Iterable[Config]) -> bool:
    """Return whether these disks hold a majority of the votes in every configuration."""
    for config in configs:
        votes = {log.identity.server_id for log in logs if log.has_vote_in(config)}
        halves = [config.voters, config.outgoing] if config.joint else [config.voters]
        if any(2 * len(votes.intersection(half)) <= len(half) for half in halves):
            return False
    return True


def _read(world: AgentWorld, name: str) -> StoredLog | None:
    try:
        inspection = inspect(SERVER_DIR, world.disk(name).files, segment_bytes=0)  # Simulated segments are small.
    except StorageError:
        return None
    identity, restored = inspection.identity, inspection.restored
    if identity is None:
        return None
    last_term = restored.entries[-1].term if restored.entries else restored.base_term
    configs = [Config() if restored.snapshot is None else restored.snapshot.config]
    configs += [entry.data for entry in restored.entries if isinstance(entry.data, Config)]
    incarnation = 0 if restored.hard.founder else identity.incarnation
    snapshot_index = 0 if restored.snapshot is None else restored.snapshot.index
    end = last_term, inspection.last_index
    return StoredLog(name, identity, incarnation, end, configs[-1], configs[-2:][0], snapshot_index, restored.hard.term)
