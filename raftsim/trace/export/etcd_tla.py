"""Export a trace for validation against etcd's TLA+ specification (etcd-io/raft, tla/README.md).

The output uses the format of etcd's `state_trace.go`, with one event per line. Each event includes its server's state,
computed from the preceding records.

The specification expects some events that raftsim doesn't record, so the export adds them. These are the messages in
which a server votes for itself or acknowledges its own log, and a `Ready` after each sync and at the end of each turn.
Terms are incremented by one, because etcd's terms start at 1. Pre-votes, leadership transfers, and bootstrap messages
are omitted, because the specification doesn't model them.

raftsim.tla needs three extensions to etcd's format: `seq` (the event's number in the trace), `durable` (the synced
state), and a `Duplicate` event for a message that is delivered twice.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import groupby
from typing import Any, Final

from raftsim.trace import events
from raftsim.trace.event_json import compact
from raftsim.trace.export.etcd_messages import NO_VOTE, Json, convert_message, message_fields, spec_term
from raftsim.trace.export.etcd_server_state import CANDIDATE, FOLLOWER, LEADER, Server
from raftsim.trace.record import Record
from raftsim.trace.server_names import Names

_ROLES: Final = {"leader": LEADER, "candidate": CANDIDATE}  # a pre-candidate is treated as a follower
# The trace lists these events after a role change in the same turn, even if they logically precede it.
_LISTED_LATE: Final = frozenset({events.COMMIT, events.WRITE, events.SEND, events.DUPLICATE})


def lines(records: Iterable[Record], names: Names) -> Iterator[str]:
    """Yield the lines of the export. Servers are numbered from 1, in the order of `names`."""
    converter = _Converter(names.ids)
    for (node, _), turn in groupby(records, lambda record: (record.node, record.time)):
        for record in turn:
            for event in converter.events(record):
                yield compact({"tag": "trace", "seq": record.seq, "event": event})
        for event in converter.end_turn(node):
            yield compact({"tag": "trace", "seq": record.seq, "event": event})


class _Converter:
    def __init__(self, ids: Mapping[str, str]) -> None:
        self._numbers: dict[str, str] = {}
        self._servers = {name: Server(id) for name, id in ids.items()}
        for id in ids.values():
            self._number(id)
        self._floor = 0  # 1 if the initial configuration is treated as committed, as in etcd
        self._copied_at = -1.0  # when copies of held messages were last delivered
        self._handlers: dict[str, Callable[[Server, Any], Iterator[Json]]] = {
            events.START: self._start,
            events.ROLE: self._role,
            events.WRITE: self._write,
            events.SYNCED: self._synced,
            events.COMMIT: self._commit,
            events.APPLY: self._apply,
            events.RESTORE: self._restore,
            events.SEND: lambda server, message: self._message(server, "Send", message),
            events.DUPLICATE: self._duplicate,
            events.DELIVER: self._deliver,
        }

    def events(self, record: Record) -> Iterator[Json]:
        if record.kind == events.FAULT and record.fields[:2] == ["held", "duplicate"]:
            self._copied_at = record.time
        handler = self._handlers.get(record.kind)
        if handler is None:
            return
        server = self._servers.setdefault(record.node, Server(record.node))
        if record.kind not in _LISTED_LATE:
            yield from self._step_down(server)
        if record.kind == events.SEND:
            yield from self._snapshots_received(server)
        if record.kind == events.DELIVER and record.time == self._copied_at:
            yield from self._message(server, "Duplicate", record.fields)
        yield from handler(server, record.fields)

    def end_turn(self, node: str) -> Iterator[Json]:
        server = self._servers.get(node)
        if server is None:
            return
        yield from self._step_down(server)
        yield from self._snapshots_received(server)
        if server.needs_ready:
            yield self._event(server, "Ready")
        for message in server.duplicated:
            yield from self._message(server, "Duplicate", message)
        server.duplicated.clear()
        server.needs_ready = False

    def _number(self, id: str) -> str:
        return self._numbers.setdefault(id, str(len(self._numbers) + 1))

    def _vote(self, vote: str | None) -> str:
        return NO_VOTE if vote is None else self._number(vote)

    def _event(self, server: Server, name: str, message: Json | None = None, change: Json | None = None) -> Json:
        server.needs_ready = True
        durable = server.durable
        event = {
            "name": name,
            "nid": self._number(server.id),
            "state": {"term": server.term, "vote": self._vote(server.vote), "commit": server.commit},
            "role": server.role,
            "log": server.log.last,
            "conf": [list(map(self._number, voters)) for voters in server.applied],
            "durable": {
                "term": durable.term,
                "vote": self._vote(durable.vote),
                "log": durable.log,
                "current": durable.current,
            },
        }
        if message is not None:
            event["msg"] = message
        if change is not None:
            event["prop"] = {"cc": change}
        return event

    # Server events

    def _start(self, server: Server, start: Mapping[str, Any]) -> Iterator[Json]:
        entries, snapshot = start["entries"], start["snapshot"]
        genesis = start["base_index"] == 0 and entries and entries[0]["term"] == 0 and type(entries[0]["data"]) is dict
        if genesis:
            self._floor = 1
        is_first_start = server.log.last == 0
        server.start(start, self._floor)
        config = None
        if snapshot is not None:
            config = snapshot["config"]
        elif genesis:
            config = entries[0]["data"]
        if config is not None:
            server.appended = config
            server.applied = config["voters"], config["outgoing"]
        yield self._event(server, "InitState")
        if config is not None and is_first_start:
            yield self._event(server, "BecomeFollower")
            yield self._apply_config_event(server, config)
        server.needs_ready = False

    def _role(self, server: Server, change: Mapping[str, Any]) -> Iterator[Json]:
        role = _ROLES.get(change["role"], FOLLOWER)
        term = spec_term(change["term"])
        if (role, term) == (server.role, server.term):
            return
        if server.role == LEADER and term == server.term:
            server.steps_down = True
            return
        if term != server.term:
            server.vote = server.id if role == CANDIDATE else None
        server.role, server.term = role, term
        yield self._event(server, f"Become{role.removeprefix('State')}")
        if role == CANDIDATE:
            yield self._send_to_self(server, "RequestVote", self._self_message("MsgVoteResp", server, 0))

    def _step_down(self, server: Server) -> Iterator[Json]:
        """Emit a leader's deferred step-down within its term. It must follow the messages sent in this turn."""
        if server.steps_down:
            server.role = FOLLOWER
            server.steps_down = False
            yield self._event(server, "BecomeFollower")

    def _write(self, server: Server, write: Mapping[str, Any]) -> Iterator[Json]:
        server.durable.writes.append(write)
        server.needs_ready = True
        if write["hard"] is not None:
            server.vote = write["hard"]["vote"]
        entries = write["entries"]
        if server.role == LEADER:
            for index, entry in enumerate(entries, write["first_index"]):
                yield self._append_event(server, entry)
                server.log.replace(index, [entry])
            if entries:
                yield self._send_to_self(
                    server, "AppendEntries", self._self_message("MsgAppResp", server, server.log.last)
                )
        elif entries:
            server.log.replace(write["first_index"], entries)
            for entry in entries:
                if type(entry["data"]) is dict:
                    server.appended = entry["data"]
        server.self_messages = [(seq or write["seq"], name, message) for seq, name, message in server.self_messages]

    def _send_to_self(self, server: Server, kind: str, message: Json) -> Json:
        """Send a message to the server itself. It's received once the current or next write is durable."""
        server.self_messages.append((0, f"Receive{kind}Response", message))
        return self._event(server, f"Send{kind}Response", message)

    def _synced(self, server: Server, durable: int) -> Iterator[Json]:
        for meta in server.durable.synced(durable):
            for event in self._snapshots_received(server):
                yield event
                server.install(meta)  # install on the first message; any copies are received afterward
        yield self._event(server, "Ready")
        arrived = [waiting for waiting in server.self_messages if 0 < waiting[0] <= durable]
        server.self_messages = [waiting for waiting in server.self_messages if not 0 < waiting[0] <= durable]
        for _, name, message in arrived:
            if message["term"] == server.term:
                yield self._event(server, name, message)

    def _commit(self, server: Server, committed: Mapping[str, Any]) -> Iterator[Json]:
        server.commit = max(server.commit, committed["index"])
        if committed["role"] == "leader":
            yield self._event(server, "Commit")

    def _apply(self, server: Server, applied: Any) -> Iterator[Json]:
        index, entry = applied
        if index > self._floor and type(entry["data"]) is dict:
            yield self._apply_config_event(server, entry["data"])
            server.applied = entry["data"]["voters"], entry["data"]["outgoing"]

    def _restore(self, server: Server, meta: Mapping[str, Any]) -> Iterator[Json]:
        server.applied = meta["config"]["voters"], meta["config"]["outgoing"]
        server.appended = meta["config"]
        server.commit = max(server.commit, meta["index"])
        yield from ()

    # Configurations

    def _apply_config_event(self, server: Server, config: Mapping[str, Any]) -> Json:
        return self._event(server, "ApplyConfChange", change={"newconf": list(map(self._number, config["voters"]))})

    def _append_event(self, server: Server, entry: Mapping[str, Any]) -> Json:
        if type(entry["data"]) is not dict:
            return self._event(server, "Replicate")
        before = server.appended
        server.appended = entry["data"]
        return self._event(server, "ChangeConf", change={"changes": self._changes(before, entry["data"])})

    def _changes(self, before: Mapping[str, Any] | None, after: Mapping[str, Any]) -> list[Json]:
        old: Mapping[str, Any] = before or {"voters": [], "learners": [], "servers": []}
        remaining = [server["id"] for server in after["servers"]]
        changes = [("AddNewServer", id) for id in after["voters"] if id not in old["voters"]]
        changes += [("AddLearner", id) for id in after["learners"] if id not in old["learners"]]
        changes += [("RemoveServer", server["id"]) for server in old["servers"] if server["id"] not in remaining]
        return [{"nid": self._number(id), "action": action} for action, id in changes]

    # Messages

    def _message(self, server: Server, verb: str, message: Mapping[str, Any]) -> Iterator[Json]:
        endpoints = self._number(message["src"]), self._number(message["dst"])
        exported = convert_message(message, *endpoints, self._floor)
        if exported is not None:
            kind, fields = exported
            yield self._event(server, "Duplicate" if verb == "Duplicate" else verb + kind, fields)

    def _deliver(self, server: Server, message: Mapping[str, Any]) -> Iterator[Json]:
        if message["type"] == "Install":
            if message["last"]:
                server.snapshots.append(message)
            return
        yield from self._message(server, "Receive", message)

    def _duplicate(self, server: Server, message: Mapping[str, Any]) -> Iterator[Json]:
        server.duplicated.append(message)
        yield from ()

    def _snapshots_received(self, server: Server) -> Iterator[Json]:
        """Emit the receipt of snapshots once they're durable, or immediately if the server doesn't need them."""
        if server.durable.installing:
            return
        for message in server.snapshots:
            yield from self._message(server, "Receive", message)
        server.snapshots.clear()

    def _self_message(self, type: str, server: Server, index: int) -> Json:
        number = self._number(server.id)
        return message_fields(type, server.term, number, number, index=index)
