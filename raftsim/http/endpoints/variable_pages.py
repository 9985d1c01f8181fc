"""Build each page of /v1/vars incrementally, so that a long list doesn't block other requests.

A list consists of immutable parts (see machine/variable_table.py), and each part caches its JSON. Identical requests
therefore share the work, and after a write, only the part that changed is re-encoded.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple, Protocol

from raftsim.http import go_json, request_response
from raftsim.http.endpoints.variable_json import (
    Metadata,
    encode_variables,
    without_secrets,
)
from raftsim.http.filter_expressions import Test
from raftsim.http.params import ReadParams
from raftsim.http.request_response import JSON
from raftsim.machine.acl_permissions import Access
from raftsim.machine.acl_policy import LIST
from raftsim.machine.base import Slices
from raftsim.machine.variable_table import BLOCK, VariableList


@dataclass(frozen=True, slots=True)
class View:
    """Determines which variables a client sees and how they're formatted.

    Equal options produce identical JSON for a given part, so they serve as the cache key.
    """

    access: Access
    filter: str
    passes: Test = field(compare=False)  # the compiled filter
    pretty: bool


class Shown(NamedTuple):
    """The encoded variables from one part that are visible to a client."""

    number: int
    json: bytes  # the list items, without the enclosing brackets


class Part(Protocol):
    """The interface of `variable_table.Part`."""

    def metadata(self) -> list[Metadata]: ...
    def result(self, key: object) -> Any: ...
    def keep(self, key: object, result: Shown) -> Shown: ...


def page_of_variables(
    listed: Sequence[Metadata], view: View, params: ReadParams, headers: dict[str, str]
) -> request_response.SlicedResponse:
    """Respond with the page that starts at the token `<namespace>.<path>`, along with the next page's token."""
    headers["Content-Type"] = JSON
    return request_response.SlicedResponse(_page(listed, view, params, headers), headers)


def _page(listed: Sequence[Metadata], view: View, params: ReadParams, headers: dict[str, str]) -> Slices[list[bytes]]:
    namespace, _, path = params.next_token.partition(".")
    left = params.per_page if params.per_page > 0 else sys.maxsize
    lists = []
    for part in _parts(listed, (namespace, path)):
        shown = part.result(view)
        if not shown:
            seen = yield from _seen(part, view)
            shown = part.keep(view, _encoded(seen, view))
        if shown.number > left:  # the page ends within this part
            seen = yield from _seen(part, view)
            headers["X-Nomad-Nexttoken"] = f"{seen[left]['Namespace']}.{seen[left]['Path']}"
            if left:
                lists.append(_encoded(seen[:left], view).json)
            break
        if shown.number:
            lists.append(shown.json)
        left -= shown.number
        yield
    return go_json.joined(lists, pretty=view.pretty)


def _seen(part: Part, view: View) -> Slices[list[Metadata]]:
    """Return the variables in `part` that the client is allowed to list and that match its filter."""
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
    pretty = view.pretty
    if not seen:
        return Shown(0, b"")
    return Shown(len(seen), go_json.items(encode_variables(seen, pretty=pretty), pretty=pretty))


class _PlainPart(list[Metadata]):
    """An uncached part, for state machines that don't return a `VariableList`."""

    def metadata(self) -> list[Metadata]:
        return self

    def result(self, _key: object) -> None:
        return None

    def keep(self, _key: object, result: Shown) -> Shown:
        return result


def _parts(listed: Sequence[Metadata], start: tuple[str, str]) -> Iterable[Part]:
    """Return the variables from `start` onward, split into small parts."""
    if isinstance(listed, VariableList):
        return listed.parts(start)
    rest = [metadata for metadata in listed if (metadata["Namespace"], metadata["Path"]) >= start]
    return [_PlainPart(rest[first : first + BLOCK]) for first in range(0, len(rest), BLOCK)]
