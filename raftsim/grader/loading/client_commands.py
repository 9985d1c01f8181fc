"""The commands that clients send to an implementation, and the state machine that applies them.

An implementation receives each request as a dict such as `{"id": 7, "op": "put", "key": "x", "value": "c1-4"}`. Every
attempt gets a new ID. Traces record writes in the same format as for raftsim's own servers, so all the trace tools can
read them.

An implementation may also add its own entries to the log. Applying those has no effect.
"""

from collections.abc import Mapping
from typing import Any, Final

import msgpack

from raftsim.machine.variables import put_command
from raftsim.raft.log import COMMAND, NOOP, Entry
from raftsim.server.requests import Command, Query
from raftsim.sim.workload import ITEM, NAMESPACE
from raftsim.trace.event_json import compact

READ: Final = 4  # the entry kind that traces use for no-ops, such as reads and the implementation's own entries


def filler_write(number: int) -> Command:
    """Return a write that no client reads. `number` makes it distinct, so that the checkers can tell entries apart."""
    return Command(put_command(NAMESPACE, "filler", {ITEM: f"f{number}"}, None, 0))


PROBE_WRITE: Final = Command(put_command(NAMESPACE, "last", {ITEM: "write"}, None, 0))  # no client reads this key
PROBE_READ: Final = Query(("get", NAMESPACE, "filler"))


class ClientCommands:
    """The commands sent during one run, indexed by ID."""

    def __init__(self) -> None:
        self._sent: dict[int, tuple[Mapping[str, Any], int, bytes]] = {}  # ID -> (command, entry kind, entry data)

    def __len__(self) -> int:
        return len(self._sent)

    def new(self, request: Command | Query) -> dict[str, Any]:
        """Create the command for a client request."""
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
        """Return the log entry for this command, as it appears in traces."""
        if isinstance(command, dict):
            sent = self._sent.get(command_id(command))
            if sent is not None and sent[0] == command:
                _, kind, data = sent
                return Entry(term, kind, data)
        if command is None:
            return Entry(term, NOOP)
        return Entry(term, READ, msgpack.packb([compact(command)], unicode_errors="backslashreplace"))


def command_id(command: Any) -> int:
    """Return a client command's ID, or 0 if the implementation created the command itself."""
    id = command.get("id") if isinstance(command, dict) else None
    return id if type(id) is int else 0


class KeyValueStore:
    """One server's state machine. It returns results in the same format as raftsim's own state machine."""

    def __init__(self, state: Any = ()) -> None:
        """Create a store, optionally from a snapshot that `state()` returned."""
        self._values: dict[str, tuple[str, int]] = {key: (value, index) for key, value, index in state}

    def state(self) -> list[tuple[str, str, int]]:
        """Return the contents of the store, for use in a snapshot."""
        return [(key, *self._values[key]) for key in sorted(self._values)]

    def apply(self, index: int, command: Any) -> None:
        """Apply the command at `index`. Anything other than a client write is ignored."""
        if isinstance(command, dict) and command.get("op") == "put":
            self._values[command["key"]] = command["value"], index

    def result(self, index: int, command: Mapping[str, Any]) -> dict[str, Any]:
        """Return the client's response for the command that was just applied."""
        key = command["key"]
        value, modified = self._values.get(key, (None, index))
        variable = {"Namespace": NAMESPACE, "Path": key, "ModifyIndex": modified, "Items": {ITEM: value}}
        return {"result": "ok", "variable": None if value is None else variable, "index": modified}
