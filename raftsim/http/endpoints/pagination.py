"""Split a sorted list into pages according to `per_page` and `next_token`."""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable
from typing import Any

from raftsim.http.filters.request_filter import FilterSlices, RequestFilter
from raftsim.http.go_json import is_pretty, list_in_slices
from raftsim.http.go_values import parse_uint
from raftsim.http.params import ReadParams
from raftsim.http.request_response import JSON, HttpRequest, SlicedResponse
from raftsim.machine.base import Slices


def list_response(
    request: HttpRequest,
    items: Iterable[dict[str, Any] | None],
    params: ReadParams,
    page_token: Callable[[dict[str, Any]], str],
    headers: dict[str, str],
    keep: Callable[[dict[str, Any]], Slices[bool]] | None = None,
    request_filter: RequestFilter | None = None,
) -> SlicedResponse:
    """Respond with the page that starts at `params.next_token`.

    `items` must be sorted by page token. Items that are None, or that `keep` or the filter rejects, are skipped.
    """

    def body() -> FilterSlices[list[bytes]]:
        visible = []
        for item in items:
            if item is not None and (keep is None or (yield from keep(item))):
                visible.append(item)
            yield None
        if request_filter is not None:
            yield from request_filter.validate()
            visible = yield from request_filter.select(visible)
        page, next_token = _page(visible, params, page_token)
        if next_token:
            headers["X-Nomad-Nexttoken"] = next_token
        return (yield from list_in_slices(page, pretty=is_pretty(request)))

    headers["Content-Type"] = JSON
    return SlicedResponse(body(), headers)


def _page(
    items: list[dict[str, Any]], params: ReadParams, page_token: Callable[[dict[str, Any]], str]
) -> tuple[list[dict[str, Any]], str]:
    """Return the requested page and the next page's token. This works even if the page's first item was deleted."""

    def position(item: dict[str, Any]) -> tuple[int, str]:
        return _position(page_token(item))

    start = 0
    start_position = _position(params.next_token)
    if params.next_token and items:
        if position(items[0]) > position(items[-1]):  # descending order
            start = len(items) - bisect_right(items[::-1], start_position, key=position)
        else:
            start = bisect_left(items, start_position, key=position)
    end = start + params.per_page if params.per_page > 0 else len(items)
    next_token = page_token(items[end]) if end < len(items) else ""
    return items[start:end], next_token


def _position(token: str) -> tuple[int, str]:
    """Return the sort key for a page token, which has the form `<index>.<id>` or `<id>`."""
    number, dot, rest = token.partition(".")
    index = parse_uint(number)
    return (index, rest) if dot and isinstance(index, int) else (0, token)
