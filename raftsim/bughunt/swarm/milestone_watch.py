"""Recognizes the milestones in a run's events, counts them, and releases the steps that wait for them."""

from collections import Counter
from collections.abc import Callable
from typing import Any, Final

from raftsim.bughunt.plans.arguments import SECONDS, Parameters
from raftsim.raft.config import Config
from raftsim.raft.log import Restored
from raftsim.raft.messages import TimeoutNow, VoteReply
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER
from raftsim.server.requests import Query, ReadIndex
from raftsim.storm import milestones
from raftsim.trace import events
from raftsim.trace.events import Event

DELAY: Final[Parameters] = {"delay_s": SECONDS}  # between a milestone and the step that waited for it


class _Server:
    """What a server has done since it started."""

    def __init__(self, name: str, restored: Restored) -> None:
        self.name = name
        self.role = FOLLOWER
        self.term = restored.hard.term
        self.last_index = restored.base_index + len(restored.entries)
        self.commit = 0
        self.config = Config()
        self.config_index = 0
        self.awaits_first_commit = False
        self.receiving_in = 0  # the term of an incomplete snapshot's latest chunk, or 0
        if (snapshot := restored.snapshot) is not None:
            self.commit, self.config, self.config_index = snapshot.index, snapshot.config, snapshot.config_index
        for index, entry in enumerate(restored.entries, restored.base_index + 1):
            if isinstance(entry.data, Config) and index > self.config_index:
                self.config, self.config_index = entry.data, index


class MilestoneWatch:
    """Pass it the events in `topics`, from either tier. It adds the counted milestones to `seen`."""

    def __init__(self, seen: Counter[str]) -> None:
        self._seen = seen
        self._servers: dict[str, _Server] = {}
        self._waiting: dict[str, list[Callable[[str], None]]] = {}
        self._pending: tuple[int, Config] | None = None  # the latest change, until any server commits it
        self._successor: tuple[str, int] | None = None  # the latest transfer's target and term, until an election
        self._ids: dict[str, str] = {}  # by name
        self._wiped: set[str] = set()  # servers that haven't heard from their cluster since they lost their disks
        self._on: dict[str, Callable[[_Server, Any], None]] = {
            events.COMMIT: self._commit,
            events.CONFIG: self._config,
            events.CRASH: self._crash,
            events.MEMORY: self._lost_disk,
            events.REQUEST: self._request,
            events.ROLE: self._role,
            events.SEND: self._send,
            events.SNAPSHOT: self._snapshot,
            events.WRITE: self._write,
        }
        self.topics = [*self._on, events.START, events.WIPE]

    def wait_for(self, milestone: str, release: Callable[[str], None]) -> None:
        """Call `release` with the next server that reaches the milestone. Each occurrence releases one caller.

        That server is in the middle of its turn, so `release` must schedule a fault instead of injecting it.
        """
        self._waiting.setdefault(milestone, []).append(release)

    def observe(self, event: Event) -> None:
        handler = self._on.get(event.kind)
        if handler is not None:
            server = self._servers.get(event.node)
            if server is not None:
                handler(server, event.subject)
        elif event.kind == events.START:
            self._start(_Server(event.node, event.subject))
        elif event.kind == events.WIPE:
            self._wiped.add(event.node)

    def _reach(self, milestone: str, server: _Server, happened: bool = True) -> None:
        if not happened:
            return
        if milestone in milestones.COUNTED:
            self._seen[milestones.COUNTED[milestone]] += 1
        if waiting := self._waiting.get(milestone):
            waiting.pop(0)(server.name)

    # Processes

    def _start(self, server: _Server) -> None:
        self._servers[server.name] = server
        self._reach(milestones.RESTART, server, server.term > 0)
        self._reach(milestones.JOINT_RESTART, server, server.config.joint)

    def _crash(self, server: _Server, _: Any) -> None:
        del self._servers[server.name]
        self._reach(milestones.SHORT_TERM, server, server.awaits_first_commit)
        self._reach(milestones.INTERRUPTED_INSTALL, server, server.receiving_in > 0)

    def _lost_disk(self, server: _Server, _: Any) -> None:
        self._wiped.discard(server.name)
        self._reach(milestones.LOST_DISK, server)

    # Leadership

    def _role(self, server: _Server, change: Any) -> None:
        self._reach(milestones.CAMPAIGN, server, change.role == CANDIDATE)
        self._reach(milestones.STEP_DOWN, server, server.role == LEADER)
        self._reach(milestones.SHORT_TERM, server, server.awaits_first_commit)
        if server.name in self._wiped and change.role == FOLLOWER and change.leader is not None:
            self._lost_disk(server, change)
        server.role, server.term = change.role, change.term
        server.awaits_first_commit = change.role == LEADER
        if change.role == LEADER:
            self._elected(server)

    def _elected(self, leader: _Server) -> None:
        self._reach(milestones.ELECTION, leader)
        self._reach(milestones.JOINT_ELECTION, leader, leader.config.joint)
        self._reach(milestones.INHERITED_CHANGE, leader, self._pending == (leader.config_index, leader.config))
        if self._successor is not None and leader.term > self._successor[1]:
            self._reach(milestones.FAILED_TRANSFER, leader, self._ids.get(leader.name) != self._successor[0])
            self._successor = None

    def _send(self, server: _Server, message: Any) -> None:
        self._ids[server.name] = message.src
        if type(message) is TimeoutNow and self._successor != (message.dst, message.term):
            self._successor = (message.dst, message.term)
            self._reach(milestones.TRANSFER, server)
        elif type(message) is VoteReply and message.granted and not message.pre:
            self._reach(milestones.VOTE, server)
            self._reach(milestones.NON_VOTER_VOTE, server, message.src in server.config.learners)

    def _request(self, server: _Server, subject: Any) -> None:
        if server.awaits_first_commit:
            request = subject[1]
            is_read = isinstance(request, ReadIndex) or (isinstance(request, Query) and not request.stale)
            self._reach(milestones.EARLY_READ, server, is_read)

    # Membership

    def _config(self, server: _Server, change: Any) -> None:
        old, old_index, new = server.config, server.config_index, change.config
        server.config, server.config_index = new, change.index
        if (old_index, old) == (change.index, new):
            return
        if server.role != LEADER:
            self._reach(milestones.DISCARDED_CHANGE, server, change.index <= old_index)
            return
        self._pending = (change.index, new)
        self._reach(milestones.CHANGE, server)
        if old_index > server.commit:  # Only a rollback may follow a configuration that isn't committed.
            self._reach(milestones.ROLLBACK, server)
            return
        # A joint configuration, or an even number of voters after an odd one, accepts fewer quorums.
        is_narrower = new.joint or (len(old.voters) % 2 == 1 and len(new.voters) % 2 == 0)
        self._reach(milestones.NARROWING, server, is_narrower and not old.joint)
        self._reach(milestones.JOINT, server, new.joint)
        id = self._ids.get(server.name, "")
        self._reach(milestones.SELF_REMOVAL, server, old.is_voter(id) and not new.is_voter(id))

    def _commit(self, server: _Server, commit: Any) -> None:
        server.commit = commit.index
        server.awaits_first_commit = False
        if commit.index >= server.config_index and self._pending == (server.config_index, server.config):
            self._pending = None
            self._reach(milestones.JOINT_COMMIT if server.config.joint else milestones.CHANGE_COMMIT, server)

    # Logs and snapshots

    def _write(self, server: _Server, write: Any) -> None:
        if write.entries:
            self._reach(milestones.TRUNCATION, server, write.first_index <= server.last_index)
            server.last_index = write.first_index + len(write.entries) - 1
            server.receiving_in = 0
        if write.chunk is not None:
            self._receive(server, write.chunk)

    def _receive(self, server: _Server, chunk: Any) -> None:
        self._reach(milestones.SECOND_SENDER, server, 0 < server.receiving_in < server.term)
        server.receiving_in = server.term
        if not chunk.last:
            self._reach(milestones.CHUNK, server)
            return
        server.last_index = chunk.meta.index
        self._reach(milestones.INSTALL, server)
        self._reach(milestones.INSTALLED_CHANGE, server, 0 < server.config_index < chunk.meta.config_index)

    def _snapshot(self, server: _Server, subject: Any) -> None:
        meta = subject[0]
        if meta.index >= server.last_index:
            server.receiving_in = 0
        self._reach(milestones.SNAPSHOT, server)
        self._reach(milestones.JOINT_SNAPSHOT, server, meta.config.joint)
