"""Checks Raft's invariants on agents. They only hold within a history, so each history has separate checkers."""

from __future__ import annotations

from dataclasses import replace

from raftsim.check.all_checkers import Checkers
from raftsim.check.expected_state import Limits
from raftsim.check.server_errors import NoException
from raftsim.check.violation import Violation
from raftsim.raft.config import Config
from raftsim.raft.log import Restored
from raftsim.raft.settings import Settings
from raftsim.server.node_settings import NodeSettings
from raftsim.server.storage.identity import Identity
from raftsim.trace.events import ERROR, WIPE, Event


class Invariants:
    """The checkers of a run. `histories` has them by history ID, and `violations` has everything that they've found.

    The checkers know a server by its first host's name. A host's later IDs get names such as `n1#2`, because a wiped
    server comes back as a different one in Raft protocol 3.
    """

    def __init__(self) -> None:
        self.histories: dict[str, Checkers] = {}
        self.violations: list[Violation] = []
        self.first_checked: dict[str, float] = {}
        self._names: dict[str, str] = {}  # by server ID
        self._incarnations: dict[tuple[str, str], int] = {}  # by history ID and name
        self._servers: dict[str, tuple[Checkers, str]] = {}  # the checkers and name of each host's latest server

    def introduce(self, now: float, host: str, identity: Identity, restored: Restored) -> None:
        """Attribute a host's events to the server that's about to start on it."""
        name = self._name(host, identity.server_id)
        history = identity.known_history
        if history.id not in self.histories:
            if history.recoveries and host in self._servers:
                previous, _ = self._servers[host]
                self.histories[history.id] = previous.after_recovery(name, restored, _latest_config(restored))
            else:
                self.histories[history.id] = self._new_checkers()
        checkers = self.histories[history.id]
        self._servers[host] = checkers, name
        # The incarnation reveals every kind of data loss, including a log that the agent itself discarded.
        if self._incarnations.get((history.id, name), identity.incarnation) != identity.incarnation:
            checkers.observe(Event(now, name, WIPE, None))
        self._incarnations[history.id, name] = identity.incarnation

    def observe(self, event: Event) -> None:
        if event.kind == ERROR:  # Clients and agents without a cluster can also fail.
            message = f"{event.node} failed: {event.subject}"
            self.violations.append(Violation(NoException.name, event.time, event.node, message))
        elif event.kind != WIPE and event.node in self._servers and not self.violations:
            checkers, name = self._servers[event.node]
            checkers.observe(event if name == event.node else replace(event, node=name))

    def _name(self, host: str, server_id: str) -> str:
        if server_id not in self._names:
            earlier = sum(name.partition("#")[0] == host for name in self._names.values())
            self._names[server_id] = f"{host}#{earlier + 1}" if earlier else host
        return self._names[server_id]

    def _new_checkers(self) -> Checkers:
        node_settings = NodeSettings()  # A configuration file can't change these limits.
        limits = Limits(
            Settings().max_uncommitted_bytes, node_settings.max_command_bytes, node_settings.max_pending_requests
        )
        checkers = Checkers(self._names, limits=limits)
        checkers.violations = self.violations
        checkers.first_checked = self.first_checked
        return checkers


def _latest_config(restored: Restored) -> Config | None:
    configs = (entry.data for entry in reversed(restored.entries) if isinstance(entry.data, Config))
    return next(configs, None if restored.snapshot is None else restored.snapshot.config)
