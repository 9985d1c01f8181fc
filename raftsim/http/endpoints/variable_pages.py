"""Build each page of /v1/vars incrementally, so that a long list doesn't block other requests.

A list consists of immutable parts (see machine/variable_table.py), and each part caches its JSON. Identical requests
therefore share the work, and after a write, only the part that changed is re-encoded.
"""

import sys
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

from raftsim.http import go_json, request_response
from raftsim.http.endpoints.variable_json import (
    encode_variables,
    without_secrets,
)
from raftsim.http.filters.request_filter import FilterSlices, RequestFilter
from raftsim.http.params import ReadParams
from raftsim.http.request_response import JSON
from raftsim.machine.acl_permissions import Access
from raftsim.machine.acl_policy import LIST
from raftsim.machine.variable_table import BLOCK, VariableList
from raftsim.machine.variable_types import VariableData


@dataclass(frozen=True, slots=True)
class ListOptions:
    """Determines which variables a client sees and how they're formatted."""

    access: Access
    filter: RequestFilter
    pretty: bool

    @property
    def cache_key(self) -> object:
        """What determines a part's JSON. It omits the compiled filter, so that the cache doesn't keep that alive."""
        return self.access, self.filter.text, self.pretty


class EncodedPart(NamedTuple):
    """The encoded variables from one part that are visible to a client."""

    number: int
    json: bytes  # the list items, without the enclosing brackets


class Part(Protocol):
    """The interface of `variable_table.Part`."""

    def metadata(self) -> list[VariableData]: ...
    def result(self, key: object) -> Any: ...
    def keep(self, key: object, result: EncodedPart) -> EncodedPart: ...


def variable_page(
    variables: Sequence[VariableData], options: ListOptions, params: ReadParams, headers: dict[str, str]
) -> request_response.SlicedResponse:
    """Respond with the page that starts at the token `<namespace>.<path>`, along with the next page's token."""
    headers["Content-Type"] = JSON
    return request_response.SlicedResponse(_page(variables, options, params, headers), headers)


def _page(
    variables: Sequence[VariableData], options: ListOptions, params: ReadParams, headers: dict[str, str]
) -> FilterSlices[list[bytes]]:
    namespace, _, path = params.next_token.partition(".")
    remaining = params.per_page if params.per_page > 0 else sys.maxsize
    fragments = []
    yield from options.filter.validate()
    for part in _parts(variables, (namespace, path)):
        encoded = part.result(options.cache_key)
        if not encoded:
            visible = yield from _visible_variables(part, options)
            encoded = part.keep(options.cache_key, _encode_part(visible, options))
        if encoded.number > remaining:  # the page ends within this part
            visible = yield from _visible_variables(part, options)
            headers["X-Nomad-Nexttoken"] = f"{visible[remaining]['Namespace']}.{visible[remaining]['Path']}"
            if remaining:
                fragments.append(_encode_part(visible[:remaining], options).json)
            break
        if encoded.number:
            fragments.append(encoded.json)
        remaining -= encoded.number
        yield None
    return go_json.joined(fragments, pretty=options.pretty)


def _visible_variables(part: Part, options: ListOptions) -> FilterSlices[list[VariableData]]:
    """Return the variables in `part` that the client is allowed to list and that match its filter."""
    access = options.access
    if access.management and not options.filter.text:
        return part.metadata()
    visible = []
    for metadata in part.metadata():
        if (yield from access.variable(metadata["Namespace"], metadata["Path"], LIST)):
            visible.append(without_secrets(metadata, access))
        yield None
    return (yield from options.filter.select(visible))


def _encode_part(visible: list[VariableData], options: ListOptions) -> EncodedPart:
    pretty = options.pretty
    if not visible:
        return EncodedPart(0, b"")
    return EncodedPart(len(visible), go_json.items(encode_variables(visible, pretty=pretty), pretty=pretty))


class _PlainPart(list[VariableData]):
    """An uncached part, for state machines that don't return a `VariableList`."""

    def metadata(self) -> list[VariableData]:
        return self

    def result(self, _key: object) -> None:
        return None

    def keep(self, _key: object, result: EncodedPart) -> EncodedPart:
        return result


def _parts(variables: Sequence[VariableData], start: tuple[str, str]) -> Iterable[Part]:
    """Return the variables from `start` onward, split into small parts."""
    if isinstance(variables, VariableList):
        return variables.parts(start)
    rest = [metadata for metadata in variables if (metadata["Namespace"], metadata["Path"]) >= start]
    return [_PlainPart(rest[offset : offset + BLOCK]) for offset in range(0, len(rest), BLOCK)]
