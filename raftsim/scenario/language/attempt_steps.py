"""Read and write the `attempt` step, and read `verify`, which checks what the attempts did."""

from contextlib import suppress
from dataclasses import replace
from typing import Any, Final

import msgpack

from raftsim.machine.variable_commands import delete_command
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.argument_types import Duration, Servers
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.read_operator_steps import MAX_JOINING
from raftsim.scenario.language.read_operator_steps import request as operator_request
from raftsim.scenario.language.step_table import StepMethods, waiting_step, waits, within
from raftsim.scenario.language.yaml_fields import Block, Field
from raftsim.scenario.model.selectors import ANY, LEADER, named, union
from raftsim.scenario.model.variable_requests import NAMESPACE, ClientRequest, ReadVariable, WriteVariable
from raftsim.scenario.steps.attempts import (
    CHANGE_OPS,
    TRANSFER,
    AttemptChange,
    AttemptOperator,
    AttemptRequest,
    AttemptWatch,
)
from raftsim.scenario.steps.final_checks import Verify
from raftsim.server.requests import Command, Query

_HEX: Final = schemas.object_with({"hex": schemas.TEXT}, required=("hex",))
_READ: Final = {"path": schemas.TEXT, "stale": schemas.BOOLEAN, "watch": schemas.DURATION}
_REQUESTS: Final[dict[str, schemas.Schema]] = {
    **dict.fromkeys((*CHANGE_OPS, TRANSFER), schemas.SELECTOR),
    "add": schemas.AMOUNT,
    "write": {**schemas.map_of(schemas.TEXT), "maxProperties": 1},
    "read": schemas.one_of(schemas.TEXT, schemas.object_with(_READ, required=("path",))),
    "delete": schemas.TEXT,
    "command": schemas.one_of(schemas.TEXT, _HEX),
    "query": schemas.one_of({"type": "array"}, _HEX),
    "operator": schemas.reference("request"),
}


def _attempt(
    block: Block, field: Field, names: Names
) -> AttemptChange | AttemptOperator | AttemptRequest | AttemptWatch:
    spec = field.block("'attempt'", _REQUESTS)
    if len(spec.entries) != 1:
        raise field.problem(f"'attempt' requires exactly one of {', '.join(_REQUESTS)}, got {field.show()}")
    ((key, (_, value)),) = spec.entries.items()
    if key == "operator":
        call = operator_request(block, value, names)
        return AttemptOperator(replace(call, server=block.get("via", names.selector, call.server)), waits(block))
    if key not in (*CHANGE_OPS, TRANSFER):
        request = _request(key, value)
        attempt = AttemptRequest(request, block.get("via", names.selector, ANY), within(block), wait=waits(block))
        return AttemptWatch(attempt) if isinstance(request, Query) and request.wait_s else attempt
    via = block.get("via", names.selector, LEADER)
    new_servers = names.new_servers(value.integer(1, MAX_JOINING)) if key == "add" else ()
    server = union([named(name) for name in new_servers]) if new_servers else names.selector(value)
    return AttemptChange(key, server, via, within(block), waits(block), new_servers)


def _request(key: str, field: Field) -> ClientRequest:
    if key == "read":
        return _read(field.block("'read'", _READ)) if field.is_mapping else ReadVariable(field.text())
    if key == "delete":
        return Command(delete_command(NAMESPACE, field.text(), None))
    if key == "write":
        (path, value), *others = field.pairs("'write'", "{color: blue}")
        if others:
            raise field.problem(f"'write' takes one variable, got {field.show()}")
        return WriteVariable(path.text(), value.text())
    try:
        if key == "command":
            return Command(_from_hex(field) if field.is_mapping else field.text().encode())
        packed = _from_hex(field) if field.is_mapping else msgpack.packb(field.plain())
        query = msgpack.unpackb(packed, use_list=False, strict_map_key=False)
    except (ValueError, OverflowError, TypeError) as error:
        raise field.problem(f"invalid {key}: {error}") from None
    if not isinstance(query, tuple):
        raise field.problem(f"a query must be a list, got {field.show()}")
    return Query(query)


def _read(spec: Block) -> Query:
    query = ("get", NAMESPACE, spec.require("path", Field.text, ""))
    return Query(
        query, spec.get("stale", Field.boolean, default=False), wait_s=spec.get("watch", Field.duration_s, 0.0)
    )


def _from_hex(field: Field) -> bytes:
    return bytes.fromhex(field.block("binary data", ("hex",)).require("hex", Field.text, ""))


def request_value(request: ClientRequest) -> dict[str, Any]:
    """Return the value of the `attempt` step that sends this request."""
    match request:
        case WriteVariable(path, value):
            return {"write": {path: value}}
        case ReadVariable(path):
            return {"read": path}
        case Command():
            with suppress(UnicodeDecodeError):
                return {"command": request.data.decode()}
            return {"command": {"hex": request.data.hex()}}
        case Query():
            is_plain = all(isinstance(part, str | int) for part in request.query)
            return {"query": list(request.query) if is_plain else {"hex": msgpack.packb(request.query).hex()}}


def _verify(block: Block, field: Field, _names: Names) -> Verify:
    if not field.boolean():
        raise field.problem("'verify' only accepts true")
    return Verify(block.get("within", Field.duration_s, None))


class AttemptSteps(StepMethods):
    """Steps for runs in which requests may fail."""

    @waiting_step(_attempt, {**schemas.object_with(_REQUESTS), "minProperties": 1, "maxProperties": 1})
    def attempt(
        self, request: dict[str, Any], *, via: Servers | None = None, wait: bool = True, within: Duration | None = None
    ) -> None:
        """Send one request, such as `{remove: leader}`, and continue whether it's ok, refused, or unknown."""

    @waiting_step(_verify, schemas.TRUE)
    def verify(self, everything: bool = True, *, within: Duration | None = None) -> None:
        """Check that no acknowledged write was lost, and that all reads and writes so far are linearizable."""
