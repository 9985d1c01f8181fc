"""The commands that clients send to an implementation, and the state machine that applies them.

An implementation receives a request as a dict such as `{"id": 7, "op": "put", "key": "x", "value": "c1-4"}`. Each
attempt has a new id. In traces, a write is the same command as for raftsim's own servers, so every tool can read it.
An implementation may add its own entries to the log. They are applied and change nothing.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

import msgpack

from raftsim.raft.log import COMMAND, NOOP, Entry
from raftsim.server.requests import Command, Query
from raftsim.sim.workload import ITEM, NAMESPACE
from raftsim.trace.event_json import compact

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
                _, kind, data = sent
                return Entry(term, kind, data)
        if command is None:
            return Entry(term, NOOP)
        return Entry(term, READ, msgpack.packb([compact(command)]))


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
