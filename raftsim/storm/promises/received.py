"""A request that a server is handling, and the base class of the promises about it."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, Final

import msgpack

from raftsim.server.node import Node
from raftsim.server.pending_requests import Job
from raftsim.server.requests import Outcome, Request
from raftsim.sim.world import World
from raftsim.trace.command_text import command

Report = Callable[[str, str, str], None]  # takes the check, the server, and what that server did
Variable = Mapping[str, Any]  # as a read returns it, or {} if it doesn't exist

_MARKER: Final = b"\xc1"  # starts a session command or an internal command
_SESSION_COMMAND: Final = _MARKER + b"\x94"


@dataclass(slots=True, eq=False)
class Received:
    """A request on one server. A forwarded request is received twice, and the leader's copy `is_relayed`."""

    server: str
    node: Node
    number: int
    request: Request
    is_relayed: bool
    time: float
    clock: float  # the same time, by the server's clock
    job: Job | None = None  # known once a message has reached the server while the request was pending
    read_indexes: tuple[int, ...] = ()  # the indexes that a leader has confirmed since the request arrived


class Promises:
    """`ClientRules` calls `on_request` and `on_outcome` for the requests whose type is in `request_types`."""

    request_types: ClassVar[tuple[type, ...]] = ()

    def __init__(self, world: World, report: Report) -> None:
        self._world = world
        self._report = report

    def on_request(self, received: Received) -> None: ...

    def on_outcome(self, received: Received, outcome: Outcome) -> None: ...


@dataclass(frozen=True, slots=True)
class VariableCommand:
    """A decoded command (see machine/variable_commands.py). `session` is its session's ID and its number in it."""

    kind: str
    key: tuple[str, str]
    arguments: tuple[Any, ...]
    session: tuple[object, object] | None = None


def variable_command(node: Node, data: bytes) -> VariableCommand | None:
    """Decode a command, or return None unless it's about a variable."""
    session = None
    try:
        if data.startswith(_SESSION_COMMAND):
            _, id, sequence, data = msgpack.unpackb(data[len(_MARKER) :])
            session = id, sequence
        if not node.layers.is_standard or data.startswith(_MARKER):
            return None
        kind, namespace, path, *arguments = msgpack.unpackb(data, use_list=False)
    except AttributeError, TypeError, ValueError, msgpack.UnpackException:  # A client can send any bytes.
        return None
    if not (type(kind) is type(namespace) is type(path) is str):
        return None
    return VariableCommand(kind, (namespace, path), tuple(arguments), session)


def stored_variable(node: Node, key: tuple[str, str]) -> Variable:
    return node.continuity.query(("get", *key))["variable"] or {}


def holder_of(variable: Variable) -> str | None:
    lock_id: str | None = variable["Lock"]["ID"] if "Lock" in variable else None
    return lock_id


def quoted_command(data: bytes) -> str:
    return f"'{command(data.hex())}'"
