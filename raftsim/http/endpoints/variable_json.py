"""Variables as JSON: one, and pages of many."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple, Protocol

from raftsim.http.go_json import check_fields, check_texts, decode_body, duration_ns, encode, is_pretty, items, joined
from raftsim.http.params import ReadParams, Test
from raftsim.http.query import MAX_INT64, duration, quote
from raftsim.http.request_response import JSON, TEXT, HttpError, HttpRequest, HttpResponse, SlicedResponse
from raftsim.machine.acl_policy import LIST, READ, Access
from raftsim.machine.base import Slices
from raftsim.machine.variable_table import BLOCK, VariableList

# Reads and writes variables as JSON, with their locks.

_KINDS: Final = {
    **dict.fromkeys(("namespace", "path"), "string"),
    **dict.fromkeys(("createindex", "createtime", "modifyindex", "modifytime"), "number"),
    **dict.fromkeys(("items", "lock"), "object"),
}
_LOCK_KINDS: Final = {"id": "string", "ttl": "string number", "lockdelay": "string number"}
_TYPE: Final = "structs.VariableDecrypted"
_LOCK_TYPE: Final = "structs.VariableLock"
# The lock of a variable in encoded JSON. No other text matches: quotes in strings are escaped, and items are strings.
_LOCK: Final = re.compile(
    rb'"Lock":( ?)\{\s*"ID": ?("(?:[^"\\]|\\.)*"),\s*"LockDelay": ?([0-9]+),\s*"TTL": ?([0-9]+)\s*\}'
)


def decode_variable(request: HttpRequest) -> dict[str, Any]:
    """The variable in the body, with lower-case keys, also in its `lock`. Raises HttpError 400 with Go's message."""
    body = decode_body(request, _TYPE)
    if len(body) == 1 and type(body.get("items")) is dict:  # the usual body
        return body
    check_fields(body, _TYPE, **_KINDS)
    lock = body.get("lock")
    if lock is not None:
        body["lock"] = lock = {name.lower(): value for name, value in lock.items()}
        check_fields(lock, _LOCK_TYPE, **_LOCK_KINDS)
    return body


def items_of(body: Mapping[str, Any]) -> dict[str, str]:
    items = {key: "" if value is None else value for key, value in (body.get("items") or {}).items()}
    check_texts(items.values(), f"{_TYPE}.items")
    return items


def duration_of(lock: Mapping[str, Any], name: str) -> int:
    """Nanoseconds, given as a number or as a text with units; 0 if missing."""
    given = lock.get(name) or 0
    if isinstance(given, str):
        return duration_ns(given)
    if abs(given) > MAX_INT64:
        raise HttpError(400, f"time: invalid duration {quote(str(given))}")
    return int(given)


def encode_variables(value: object, *, pretty: bool = False) -> bytes:
    """As `encode`, but locks have Nomad's key order and durations as texts."""
    encoded = encode(value, pretty=pretty)
    return _LOCK.sub(_in_words, encoded) if b'"Lock":' in encoded else encoded


def variable_response(request: HttpRequest, value: object, headers: Mapping[str, str]) -> HttpResponse:
    """200 with one variable or a list of them."""
    body = encode_variables(value, pretty=is_pretty(request))
    return HttpResponse(200, {"Content-Type": JSON, **headers}, body)


def conflict(request: HttpRequest, variable: object, space: str, path: str, headers: Mapping[str, str]) -> HttpResponse:
    """409 with the present variable: JSON as text/plain, because Nomad writes the status before the type."""
    nothing = {"CreateIndex": 0, "CreateTime": 0, "ModifyIndex": 0, "ModifyTime": 0, "Namespace": space, "Path": path}
    body = encode_variables(variable or nothing, pretty=is_pretty(request))
    return HttpResponse(409, {"Content-Type": TEXT, **headers}, body, sniffed=True)


def readable(request: HttpRequest, variable: Mapping[str, Any]) -> Mapping[str, Any]:
    """A stored variable, without its items if the token of the request may write but not read it."""
    if request.access.variable(variable["Namespace"], variable["Path"], READ):
        return variable
    return {key: field for key, field in variable.items() if key != "Items"}


def _in_words(match: re.Match[bytes]) -> bytes:
    space, id, delay, ttl = match.groups()
    words = [duration(int(ns)).encode() if int(ns) else b"" for ns in (ttl, delay)]
    return b'"Lock":%b{"TTL":"%b","LockDelay":"%b","ID":%b}' % (space, *words, id)


# Makes the pages of /v1/vars part by part, so that a long list does not hold up other requests.
#
# The parts of a list never change (machine/variable_table.py), and each keeps its JSON. So equal requests share the
# work, and after a write only the changed part is encoded again.

Metadata = dict[str, Any]


@dataclass(frozen=True, slots=True)
class View:
    """The variables that a client sees, and their form. Equal views of a part have equal JSON."""

    access: Access
    filter: str
    passes: Test = field(compare=False)  # the compiled filter
    pretty: bool


class Shown(NamedTuple):
    """The variables of a part that a client sees."""

    number: int
    json: bytes  # the items of a list


class Part(Protocol):
    """See `variable_table.Part`."""

    def metadata(self) -> list[Metadata]: ...
    def result(self, key: object) -> Any: ...
    def keep(self, key: object, result: Shown) -> Shown: ...


def page_of_variables(
    listed: Sequence[Metadata], view: View, params: ReadParams, headers: dict[str, str]
) -> SlicedResponse:
    """The page that begins at the token `<namespace>.<path>`, with the token of the next page."""
    headers["Content-Type"] = JSON
    return SlicedResponse(_page(listed, view, params, headers), headers)


def without_secrets(variable: Metadata, access: Access) -> Metadata:
    """A client with the id of a lock holds the lock, so only management tokens see it in a variable."""
    return variable if access.management else {key: field for key, field in variable.items() if key != "Lock"}


def _page(listed: Sequence[Metadata], view: View, params: ReadParams, headers: dict[str, str]) -> Slices[list[bytes]]:
    namespace, _, path = params.next_token.partition(".")
    left = params.per_page if params.per_page > 0 else sys.maxsize
    lists = []
    for part in _parts(listed, (namespace, path)):
        shown = part.result(view) or part.keep(view, _encoded((yield from _seen(part, view)), view))
        if shown.number > left:  # the page ends in this part
            seen = yield from _seen(part, view)
            headers["X-Nomad-Nexttoken"] = f"{seen[left]['Namespace']}.{seen[left]['Path']}"
            if left:
                lists.append(_encoded(seen[:left], view).json)
            break
        if shown.number:
            lists.append(shown.json)
        left -= shown.number
        yield
    return joined(lists, pretty=view.pretty)


def _seen(part: Part, view: View) -> Slices[list[Metadata]]:
    """The variables of the part that the client may list and that pass its filter."""
    access = view.access
    if access.management and not view.filter:
        return part.metadata()
    seen = []
    for metadata in part.metadata():
        if access.variable(metadata["Namespace"], metadata["Path"], LIST) and view.passes(metadata):
            seen.append(without_secrets(metadata, access))
        yield
    return seen


def _encoded(seen: list[Metadata], view: View) -> Shown:
    return Shown(len(seen), items(encode_variables(seen, pretty=view.pretty), pretty=view.pretty) if seen else b"")


class _PlainPart(list[Metadata]):
    """A part of a list from a machine that has no `VariableList`."""

    def metadata(self) -> list[Metadata]:
        return self

    def result(self, _key: object) -> None:
        return None

    def keep(self, _key: object, result: Shown) -> Shown:
        return result


def _parts(listed: Sequence[Metadata], start: tuple[str, str]) -> Iterable[Part]:
    """The variables from `start` on, in short parts."""
    if isinstance(listed, VariableList):
        return listed.parts(start)
    rest = [metadata for metadata in listed if (metadata["Namespace"], metadata["Path"]) >= start]
    return [_PlainPart(rest[first : first + BLOCK]) for first in range(0, len(rest), BLOCK)]
