"""Recognize the variable writes that a scenario sends without a `put` step, so that `acked: present` covers them."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final
from urllib.parse import parse_qs, unquote

from raftsim.machine.base import InvalidRequest
from raftsim.machine.variable_commands import ACQUIRE, PUT_LOCKED, check_command, decode_command
from raftsim.scenario.model.operator_calls import Call
from raftsim.scenario.model.variable_requests import ITEM, NAMESPACE, ClientRequest, WriteVariable
from raftsim.server.requests import OK, REFUSED, Command, Outcome

VARIABLES: Final = "/v1/var/"


@dataclass(frozen=True, slots=True)
class DirectWrite:
    """A write to a variable in the default namespace. `value` is None if the write deletes the variable.

    `only_creates` is true for a lock acquisition without items, which leaves an existing variable's items unchanged.
    """

    path: str
    value: str | None
    only_creates: bool = False


def is_new(variable: Mapping[str, Any]) -> bool:
    """Return whether the write that returned `variable` created it."""
    return bool(variable["CreateIndex"] == variable["ModifyIndex"])


def written_value(variable: Mapping[str, Any] | None) -> str | None:
    """Return the item that `put` steps write, or None if there's no such variable or item."""
    return None if variable is None else variable.get("Items", {}).get(ITEM)


def value_of(items: Mapping[str, str]) -> str:
    """Return a string that represents all of a variable's items."""
    return items[ITEM] if items.keys() == {ITEM} else json.dumps(items, sort_keys=True, ensure_ascii=False)


def write_in_request(request: ClientRequest) -> DirectWrite | None:
    """Return the write that a client request makes, or None if the request doesn't write a variable."""
    if isinstance(request, WriteVariable):
        return DirectWrite(request.path, request.value)
    return write_in_command(request.data) if isinstance(request, Command) else None


def write_outcome(write: DirectWrite, outcome: Outcome) -> str:
    """Return the outcome of a command's write, or "" if the command succeeded without having to write."""
    if outcome.kind != OK:
        return outcome.kind
    if not isinstance(outcome.value, dict) or "result" not in outcome.value:
        return OK  # A server with an injected bug can acknowledge a write with the result of another entry.
    if outcome.value["result"] != "ok":
        return REFUSED  # A lock or a failed check-and-set leaves the variable unchanged, although it was applied.
    return "" if write.only_creates and not is_new(outcome.value["variable"]) else OK


def write_in_command(data: bytes) -> DirectWrite | None:
    """Return the write that a state machine command makes, or None if the command doesn't write a variable."""
    try:
        check_command(data)
    except InvalidRequest:
        return None
    kind, namespace, path, items, *_ = decode_command(data)
    if namespace != NAMESPACE:
        return None
    if kind == "delete":
        return DirectWrite(path, None)
    if kind not in ("put", PUT_LOCKED, ACQUIRE):
        return None
    return DirectWrite(path, value_of(items or {}), only_creates=items is None)


def write_in_call(call: Call) -> DirectWrite | None:
    """Return the write that an operator API request makes, or None if the request doesn't write a variable."""
    route, _, query_string = call.target.partition("?")
    query = parse_qs(query_string, keep_blank_values=True)
    if not route.startswith(VARIABLES) or query.keys() & {"lock-renew", "lock-release"}:
        return None
    path = unquote(route.removeprefix(VARIABLES))
    namespace = query.get("namespace", [""])[0] or NAMESPACE
    if call.method == "DELETE":
        return DirectWrite(path, None) if namespace == NAMESPACE else None
    body = _fields(call.body)
    items = body.get("items")
    if call.method == "GET" or (body.get("namespace") or namespace) != NAMESPACE:
        return None
    if "lock-acquire" in query and not items:
        return DirectWrite(path, value_of({}), only_creates=items is None)
    if not items or not isinstance(items, dict):
        return None
    return DirectWrite(path, value_of({key: value or "" for key, value in items.items()}))


def _fields(body: bytes) -> dict[str, Any]:
    """Return the fields of a JSON request body. Their names are lowercased, because the API ignores case."""
    document = json.loads(body or b"{}")
    return {name.lower(): value for name, value in document.items()} if isinstance(document, dict) else {}
