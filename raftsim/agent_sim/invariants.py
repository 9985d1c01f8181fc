"""Checks Raft's invariants on agents. They only hold within a history, so each history has separate checkers."""

from dataclasses import dataclass

from raftsim.check.all_checkers import INVARIANTS, Checkers
from raftsim.check.expected_state import ExpectedServer, Limits, corrupted_snapshot
from raftsim.check.server_errors import NoException
from raftsim.check.violation import Violation
from raftsim.raft.config import Config
from raftsim.raft.log import Restored
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.server.storage.identity import Identity
from raftsim.trace.events import ERROR, FAULT, WIPE, Event


@dataclass(frozen=True)
class _Replica:
    """The data with one identity. It may move to another host, or be set aside and return."""

    identity: Identity
    checkers: Checkers
    state: ExpectedServer


class Invariants:
    """The checkers of a run. `histories` has them by history ID, and `violations` has everything that they've found.

    The checkers know a server by its first host's name. A host's later IDs get names such as `n1#2`, because a wiped
    server comes back as a different one in Raft protocol 3. Two servers with the same ID and history must not run
    simultaneously.
    """

    def __init__(self) -> None:
        node_settings = NodeSettings()  # A configuration file can't change these limits.
        self.limits = Limits(
            Settings().max_uncommitted_bytes, node_settings.max_command_bytes, node_settings.max_pending_requests
        )
        self.checked = INVARIANTS
        self.histories: dict[str, Checkers] = {}
        self.violations: list[Violation] = []
        self.first_checked: dict[str, float] = {}
        self._names: dict[str, str] = {}  # by server ID
        self._replicas: dict[Identity, _Replica] = {}  # in the order of their latest starts
        self._running: dict[str, _Replica] = {}  # by host
        self._latest: dict[str, _Replica] = {}  # by host, even if it's down

    def introduce(self, host: str, identity: Identity, restored: Restored) -> None:
        """Attribute a host's events to the server that's about to start on it.

        The identity changes with every recovery and every kind of data loss, including a log that the agent discarded.
        """
        replica = self._replicas.pop(identity, None) or self._new_replica(host, identity)
        expected = replica.checkers.expected
        expected.swap_disk(replica.state)
        if not replica.state.known and (source := self._recovered_from(identity)):
            expected.add_survivor(source.checkers.expected, source.state, restored.snapshot, _latest_config(restored))
        self._replicas[identity] = self._running[host] = self._latest[host] = replica

    def checkers_of(self, host: str) -> Checkers | None:
        """Return the checkers of the history that a host's server is running in, if any."""
        return self._running[host].checkers if host in self._running else None

    def first_ids(self) -> dict[str, str]:
        """Return the ID of each host's first server."""
        return {name: id for id, name in self._names.items() if "#" not in name}

    def dismiss(self, host: str) -> None:
        """Stop attributing a host's events to the server that ran on it."""
        self._running.pop(host, None)

    def _new_replica(self, host: str, identity: Identity) -> _Replica:
        history_id = identity.known_history.id
        if history_id not in self.histories:
            self.histories[history_id] = self._new_checkers()
        return _Replica(identity, self.histories[history_id], ExpectedServer(self._name(host, identity.server_id)))

    def _recovered_from(self, identity: Identity) -> _Replica | None:
        """Return the data that peers.json was applied to. That's the disk's latest, unless a recovery was undone."""
        earlier = [replica for old, replica in self._replicas.items() if old.incarnation == identity.incarnation]
        if identity.recovery is None or not earlier:
            return None
        latest = earlier[-1]
        last_term, _ = latest.state.durable_log.end
        if latest.identity.recovery is not None and last_term < latest.identity.recovery.term:
            return latest  # A repeated recovery doesn't record this history as the previous one (server/history.py).
        previous = identity.recovery.previous
        return next((replica for replica in reversed(earlier) if replica.identity.known_history == previous), latest)

    def observe(self, event: Event) -> None:
        if event.kind == ERROR:  # Clients and agents without a cluster can also fail.
            message = f"{event.node} failed: {event.subject}"
            self.violations.append(Violation(NoException.name, event.time, event.node, message))
        elif event.kind == FAULT and (corrupted := corrupted_snapshot(event.subject)):
            host, index = corrupted
            if host in self._latest:
                self._latest[host].state.corrupt_index = index
        elif event.kind != WIPE and event.node in self._running and not self.violations:
            replica = self._running[event.node]
            name = replica.state.name
            replica.checkers.observe(
                event if name == event.node else Event(event.time, name, event.kind, event.subject)
            )

    def _name(self, host: str, server_id: str) -> str:
        if server_id not in self._names:
            earlier = sum(name.partition("#")[0] == host for name in self._names.values())
            self._names[server_id] = f"{host}#{earlier + 1}" if earlier else host
        return self._names[server_id]

    def _new_checkers(self) -> Checkers:
        checkers = Checkers(self._names, self.checked, self.limits)
        checkers.violations = self.violations
        checkers.first_checked = self.first_checked
        return checkers


def _latest_config(restored: Restored) -> Config | None:
    configs = (entry.data for entry in reversed(restored.entries) if isinstance(entry.data, Config))
    return next(configs, None if restored.snapshot is None else restored.snapshot.config)
