"""The parts that all servers of one run share: commands, state machine, limits, and their states as events."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

import msgpack

from raftsim.grader.implementation import Implementation, Raft
from raftsim.grader.program import CallLimit
from raftsim.grader.state_facts import COMMIT, LOG, TERM, Facts, Sent, term_and_command
from raftsim.raft.config import Config
from raftsim.raft.log import COMMAND, NOOP, Entry, HardState, Restored, SnapshotMeta
from raftsim.raft.messages import FOLLOWER, LEADER, Chunk, Committed, ConfigChanged, RoleChanged, Write
from raftsim.server.requests import Command, Query
from raftsim.sim.clients import ITEM, NAMESPACE
from raftsim.sim.network import Network
from raftsim.sim.server_config import Observer
from raftsim.sim.virtual_time import Timeline
from raftsim.trace import events
from raftsim.trace.events import compact

# The commands that clients send to a Raft of the user, and the state machine that answers them.
#
# An implementation gets a request as a dict such as `{"id": 7, "op": "put", "key": "x", "value": "c1-4"}`. Each try of
# a client has an id of its own. In traces a write is the same command as for raftsim's own servers, so all tools can
# read it. An implementation may add entries of its own to the log: they are applied and change nothing.

READ: Final = 4  # the kind of a log entry that changes nothing, in traces: a read, or an entry of the implementation


class ClientCommands:
    """The commands of one run, by id."""

    def __init__(self) -> None:
        self._sent: dict[int, tuple[Mapping[str, Any], int, bytes]] = {}  # with the kind and the data of its entry

    def new(self, request: Command | Query) -> dict[str, Any]:
        """The command for a client's request."""
        id = len(self._sent) + 1
        if isinstance(request, Query):
            _, _, key = request.query
            command = {"id": id, "op": "get", "key": key}
            self._sent[id] = command, READ, msgpack.packb(["get", key, id])
        else:
            _, _, key, items, _, _ = msgpack.unpackb(request.data)
            command = {"id": id, "op": "put", "key": key, "value": items[ITEM]}
            self._sent[id] = command, COMMAND, request.data
        return {**command}

    def entry(self, term: int, command: Any) -> Entry:
        """The log entry with this command, as traces show it."""
        if isinstance(command, dict):
            sent = self._sent.get(command.get("id", 0))
            if sent is not None and sent[0] == command:
                return Entry(term, sent[1], sent[2])
        return Entry(term, NOOP) if command is None else Entry(term, READ, msgpack.packb([compact(command)]))


class KeyValueStore:
    """The state machine of one server. It has the results in the form of raftsim's own machine."""

    def __init__(self, state: Any = ()) -> None:
        """`state`: as `state()` returned it."""
        self._values: dict[str, tuple[str, int]] = {key: (value, index) for key, value, index in state}

    def state(self) -> list[tuple[str, str, int]]:
        """The state for a snapshot."""
        return [(key, *self._values[key]) for key in sorted(self._values)]

    def apply(self, index: int, command: Any) -> None:
        """Apply the command of the entry at `index`, if it is a client's write."""
        if isinstance(command, dict) and command.get("op") == "put":
            self._values[command["key"]] = command["value"], index

    def result(self, index: int, command: Mapping[str, Any]) -> dict[str, Any]:
        """The answer to the client of the command that was just applied."""
        key = command["key"]
        value, modified = self._values.get(key, (None, index))
        variable = {"Namespace": NAMESPACE, "Path": key, "ModifyIndex": modified, "Items": {ITEM: value}}
        return {"result": "ok", "variable": None if value is None else variable, "index": modified}


MOST_CALLS: Final = 5_000  # of all servers in a tenth of an election timeout; usual are ten


class Places:
    """The places in the user's code, as `my_raft.py:57`. This class knows none: that is faster."""

    def calling(self) -> str:
        """The line that is running."""
        return ""

    def changed(self, node: Raft | None, fact: str) -> str:  # noqa: ARG002
        """The line that changed a fact of this object last."""
        return ""


class NeverRests(Exception):
    """The servers call each other without end."""


@dataclass
class Cluster:
    """What the hosts of one run share. `texts` has the content of each message, by the message's identity."""

    user: Implementation
    members: Config
    seed: str
    timeline: Timeline
    network: Network
    listeners: Mapping[str, list[Observer]]
    places: Places = field(default_factory=Places)
    persists: bool = True  # False: the state in memory counts as saved, because no server will crash
    commands: ClientCommands = field(default_factory=ClientCommands)
    applied: list[Entry] = field(default_factory=list)  # by any server first, from index 1 on
    snapshot_entries: int = 0  # a server takes a snapshot after so many entries; 0: never
    texts: dict[int, tuple[Sent, bytes]] = field(default_factory=dict)
    tracebacks: list[str] = field(default_factory=list)
    calls: int = 0
    calling: str = ""  # the server whose code is running
    timeout_s: float = 1.0  # the election timeout, when it is known
    stall_s: float = 0.0  # how long a thread of a program may wait for a lock that is free
    _period: tuple[int, int] = -1, 0  # the present tenth of it, and the number of calls before that

    def __post_init__(self) -> None:
        self.limit = CallLimit(self.user.limit_s)

    def count_call(self) -> None:
        """Raises NeverRests when calls lead to ever more calls."""
        self.calls += 1
        period = int(self.timeline.now * 10 / self.timeout_s)
        if period != self._period[0]:
            self._period = period, self.calls
        if self.calls - self._period[1] > MOST_CALLS:
            raise NeverRests


# Reports the state of an implementation as the events of a trace, from which the checkers rebuild it.
#
# Within one call of an implementation its state changes before its output. A saved state is a WRITE that is durable at
# once. Only a leader may send entries while it writes them: then the WRITE stands before the message.
#
# The ROLE of a leader and COMMIT can depend on a saved state, and stand before the first message or applied entry,
# which can depend on them. A server that crashes earlier in the call never led, and never had that commit index. Any
# other ROLE stands before the WRITE: a leader that steps down may cut its log.
#
# A log that begins later than before has a snapshot before it. If the server did not have the same entries there, it
# was received: that is a WRITE with a chunk.


class UnreadableLog(Exception):
    """The log has an element that is no pair of a term and a command."""


class StateEvents:
    """The state of server `id` as its events have told it."""

    def __init__(self, id: str, cluster: Cluster, emit: Callable[[str, object], None]) -> None:
        self.durable_seq = 0  # of the last write that is durable
        self.role = FOLLOWER
        self.term = 0
        self._id = id
        self._members = cluster.members  # the fixed configuration
        self._user = cluster.user
        self._commands = cluster.commands
        self._emit = emit
        self._commit = 0
        self._seq = 0  # of the last write
        self._hard = HardState()
        self._applied = cluster.applied
        self._items: list[Any] = []  # the elements of the saved log
        self._entries: list[Entry] = []  # the whole log, from index 1 on
        self._base = 0  # the index before the first of the `_items`: that of the snapshot
        self._durable = self._hard, self._items, self._entries, self._base

    def start(self) -> None:
        """The server starts from its saved state, with the configuration that all servers have."""
        self._hard, self._items, self._entries, self._base = self._durable
        base = self._base
        self._seq, self.durable_seq, self._commit = 0, 0, base
        self.role, self.term = FOLLOWER, self._hard.term
        snapshot = self._snapshot(base) if base else None
        held = Restored(self._hard, self._entries[base:], base, snapshot.term if snapshot else 0, snapshot)
        self._emit(events.START, held)
        self._emit(events.CONFIG, ConfigChanged(0, self._members))

    def changed(self, facts: Facts) -> None:
        """The role or the term after a call."""
        term, role = facts.term, facts.role
        if term is None or role is None or (term == self.term and role == self.role):
            return
        self.term, self.role = term, role
        self._emit(events.ROLE, RoleChanged(role, term, self._id if role == LEADER else None))

    def committed(self, facts: Facts) -> None:
        """The commit index after a call."""
        if facts.commit is not None:
            self._commit_up_to(facts.commit + self._user.numbering.commit)

    def _commit_up_to(self, index: int) -> None:
        if index > self._commit and {COMMIT, LOG, TERM} <= self._user.facts:
            self._commit = index
            self._emit(events.COMMIT, Committed(index, self.role, self.term))

    def saved(self, facts: Facts) -> None:
        """These facts are durable."""
        self.written(facts)
        self._sync()

    def written(self, facts: Facts) -> None:
        """These facts are on their way to the disk."""
        hard = self._hard if facts.term is None else HardState(facts.term, facts.vote)
        first, entries = self._log_change(facts)
        if hard == self._hard and not first:
            return
        self._seq += 1
        self._emit(events.WRITE, Write(self._seq, None if hard == self._hard else hard, first, entries))
        self._hard = hard

    def _sync(self) -> None:
        if self.durable_seq < self._seq:
            self.durable_seq = self._seq
            self._emit(events.SYNCED, self._seq)
        self._durable = self._hard, self._items, self._entries, self._base

    def entry(self, index: int, command: Any) -> Entry:
        """The entry that is applied: that of the log if the command is the same."""
        entry = self._commands.entry(0, command)
        if 0 < index <= len(self._entries):
            logged = self._entries[index - 1]
            if logged.data == entry.data and logged.kind == entry.kind:
                return logged
        return entry

    def received(self, index: int) -> None:
        """The server has the snapshot at `index`, even if its saved state does not show that."""
        if index > self._base:
            self._move_base(index)

    def restored(self, index: int, digest: str) -> None:
        """The state machine was replaced by the snapshot at `index`."""
        self.received(index)
        self._commit_up_to(index)  # Figure 13 does not raise the commit index
        self._emit(events.RESTORE, self._snapshot(index))
        self.has_snapshot(index, digest)

    def has_snapshot(self, index: int, digest: str) -> None:
        """The server has a snapshot with this digest."""
        self._emit(events.SNAPSHOT, (self._snapshot(index), digest))

    def _log_change(self, facts: Facts) -> tuple[int, list[Entry]]:
        """The first index that differs from the log before, and the entries from there on; 0 if none differs."""
        if facts.log is None or LOG not in self._user.facts:
            return 0, []
        unused = self._user.unused
        items = facts.log[unused:] if unused else facts.log
        base = 0 if facts.first_index is None else facts.first_index - self._user.first_index
        if base != self._base:
            self._move_base(base)
        before = self._items
        if items == before:
            return 0, []
        same = len(before)
        if items[:same] != before:
            pairs = enumerate(zip(items, before, strict=False))
            same = next((place for place, (new, old) in pairs if new != old), len(items))
        try:
            entries = [self._commands.entry(*term_and_command(item)) for item in items[same:]]
        except ValueError as error:
            raise UnreadableLog(str(error)) from None
        self._items = items
        self._entries = [*self._entries[: base + same], *entries]
        return base + same + 1, entries

    def _move_base(self, base: int) -> None:
        """The log begins after `base` now, where a snapshot ends."""
        known = min(base, len(self._applied))
        if base > len(self._entries) or self._entries[base - 1 : base] != [*self._applied[base - 1 : base]]:
            self._entries = [*self._applied[:known]]
            self._items = []
            self._seq += 1
            self._emit(events.WRITE, Write(self._seq, None, chunk=Chunk(self._snapshot(base), 0, b"", last=True)))
        else:
            self._items = self._items[max(0, base - self._base) :] if base > self._base else []
        self._base = base
        self._sync()

    def _snapshot(self, index: int) -> SnapshotMeta:
        term = self._entries[index - 1].term if 0 < index <= len(self._entries) else 0
        return SnapshotMeta(index, term, self._members, 0)
