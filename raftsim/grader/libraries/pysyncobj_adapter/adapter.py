"""Drive one PySyncObj server with raftsim's calls, and expose its state to the checkers."""

import json
import sys
from typing import Any, Final

from raftsim.grader.libraries.pysyncobj_adapter.durable_state import JOURNAL_FILE, SNAPSHOT_FILE, DurableState
from raftsim.grader.libraries.pysyncobj_adapter.figure_2 import INDEX_SHIFT, describe, term_and_command
from raftsim.grader.libraries.pysyncobj_adapter.peer_links import PeerLinks
from raftsim.grader.libraries.pysyncobj_adapter.replica import Replica, replicated_class
from raftsim.grader.libraries.pysyncobj_adapter.sandbox import Machine, load_library
from raftsim.grader.loading.contract import Node
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER

ROLES: Final = (FOLLOWER, CANDIDATE, LEADER)  # indexed by the library's state
SEND_S: Final = 0.002  # some of the library's loops keep sending until enough time has passed

# Options of `SyncObjConf`. The first choice is the default. Commands have about 100 bytes, so the smaller sizes stand
# in for larger commands and snapshots.
OPTIONS: Final[dict[str, list[Any]]] = {
    "appendEntriesUseBatch": [True, True, False],
    "appendEntriesBatchSizeBytes": [65536, 65536, 65536, 65536, 2048, 2048, 256, 256, 256, 64],
    "logCompactionBatchSize": [65536, 128],
    "leaderFallbackTimeout": [30.0, 2.0],
    "commandsWaitLeader": [True, False],
}
FEATURES: Final = {
    "connections": True,
    "freezes": True,
    "monotonic": True,
    "crashless": True,
    # The library's own thread ticks as soon as a message arrives. An application that calls `doTick` may not.
    "settings": {**OPTIONS, "tickAfterMessage": [True, False]},
    "defaults": {**{name: choices[0] for name, choices in OPTIONS.items()}, "tickAfterMessage": True},
}


class Raft:
    """One incarnation of a server. The library has no public interface for its role, vote, log, or match indexes."""

    raftsim_features = FEATURES

    def __init__(self, node: Node, saved: dict[str, Any] | None) -> None:
        self._node = node
        self._disk = DurableState(node, saved)
        self._machine = Machine(self._disk.files, node.random)
        self._machine.enter(node.now)
        self._replica = Replica(node, self._disk)
        self._links = PeerLinks(node, self._prepare_message)
        self._server = self._create_server()
        self._journal = self._server._SyncObj__raftLog
        self._disk.watch(self._journal)
        self.raftsim_features = {**FEATURES, "transfer": hasattr(self._server, "transferLeadership")}
        self.role: str = FOLLOWER
        self.commit = 0
        self.first_index = 1
        self.log: list[Any] = []
        self._tick()  # loads the snapshot
        self._finish_call()
        self._disk.has_changed = True  # raftsim ignores a log that's saved on startup, and this one may be shorter

    def _create_server(self) -> Any:
        conf = load_library().SyncObjConf(
            autoTick=False,
            useFork=False,
            journalFile=JOURNAL_FILE,
            fullDumpFile=SNAPSHOT_FILE,
            serializer=self._write_snapshot,
            deserializer=self._replica.read_snapshot,
            onStateChanged=self._log_role,
            **{name: self._node.settings[name] for name in OPTIONS},
        )
        links = self._links
        server = replicated_class()(links.own_member, links.members.values(), conf, transport=links.transport)
        server.on_apply = self._replica.apply
        return server

    # raftsim's calls

    def timeout(self) -> None:
        self._machine.enter(self._node.now)
        self._tick()
        self._finish_tick()

    def receive(self, sender: str, message: dict[str, Any]) -> None:
        self._machine.enter(self._node.now)
        self._links.receive(sender, message)
        self._tick_soon()
        self._finish_call()

    def disconnected(self, peer: str) -> None:
        self._links.disconnect(peer)

    def request(self, command: Any) -> bool:
        """Accept a command on any server that knows a leader, since followers forward commands."""
        if self._server._getLeader() is None:
            return False
        self._machine.enter(self._node.now)
        self._server.execute(json.dumps(command), callback=lambda _result, _error: None)
        if not self._server.conf.appendEntriesUseBatch:
            self._tick_soon()
        return True

    def snapshot(self, _index: int, _state: Any) -> None:
        self._server.forceLogCompaction()

    def transfer_leadership(self, target: str) -> None:
        self._machine.enter(self._node.now)
        self._server.transferLeadership(self._links.members[target])
        self._finish_call()

    # Driving the library

    def _tick(self) -> None:
        self._server.doTick()
        self._replica.apply_no_ops(self._server.raftLastApplied - INDEX_SHIFT)
        self._links.connect_all()
        self._node.set_timer(self._server.conf.autoTickPeriod)

    def _tick_soon(self) -> None:
        if self._node.settings["tickAfterMessage"]:
            self._node.set_timer(0)

    def _finish_tick(self) -> None:
        was_leader = self.role == LEADER
        previous_commit = self.commit
        self._finish_call()
        if was_leader and self.commit > previous_commit:
            self.role = LEADER  # it committed before it stepped down, which the next report shows

    def _finish_call(self) -> None:
        self._save()
        self._expose_state()

    def _prepare_message(self, message: dict[str, Any]) -> dict[str, Any]:
        self._save()
        self._machine.now += SEND_S
        return describe(message, self._server.raftCurrentTerm)

    def _write_snapshot(self, path: str, library_data: tuple[Any, ...]) -> None:
        """Report this tick's applied entries first, since the snapshot removes them from the log."""
        self._replica.apply_no_ops(self._server.raftLastApplied - INDEX_SHIFT)
        self._finish_tick()
        self._node.checkpoint()
        self._replica.write_snapshot(path, library_data)

    def _log_role(self, old_state: int, new_state: int) -> None:
        sys.stdout.write(f"{ROLES[old_state]} -> {ROLES[new_state]}\n")

    # Reporting its state

    def _save(self) -> None:
        """Save any new writes. The log starts after the snapshot, although the journal keeps some earlier entries."""
        if self._disk.has_changed:
            entries = self._journal[:]
            journal_start = entries[0][1] - INDEX_SHIFT
            self.first_index = max(journal_start, self._replica.snapshot_index) + 1
            self.log = [*map(term_and_command, entries[self.first_index - journal_start :])]
            self._disk.save(self.first_index, self.log, self._links.names)

    def _expose_state(self) -> None:
        server = self._server
        names = self._links.names
        vote = server._SyncObj__votedForNodeId
        self.term = server.raftCurrentTerm
        self.role = ROLES[server._SyncObj__raftState]
        self.vote = None if vote is None else names[vote]
        self.commit = server.raftCommitIndex - INDEX_SHIFT
        matches = server._SyncObj__raftMatchIndex.items()
        self.match_index = {names[member.id]: max(index - INDEX_SHIFT, 0) for member, index in matches}
