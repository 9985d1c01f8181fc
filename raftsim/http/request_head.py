"""Check a request's line and headers before its body is read."""

import asyncio
from typing import Final

from aiohttp import HttpVersion11, hdrs, web

from raftsim.http.errors import HttpError
from raftsim.http.request_response import HttpResponse, text_response

_CONTINUE: Final = b"HTTP/1.1 100 Continue\r\n\r\n"
_LINE_BYTES: Final = len("  HTTP/1.1\r\n\r\n")  # around the method and the target, including the head's blank line
_HEADER_BYTES: Final = len(": \r\n")  # around a header's name and value


def unsupported(request: web.BaseRequest, transport: asyncio.Transport) -> HttpResponse | None:
    """Return an error response if the request's target or `Expect` header isn't supported, or else None.

    If the client is waiting for `100 Continue`, this sends it.
    """
    if hdrs.EXPECT in request.headers and request.version == HttpVersion11:
        expectation = request.headers[hdrs.EXPECT]
        if expectation.lower() == "100-continue":
            transport.write(_CONTINUE)
        elif expectation:
            return text_response(417, f"Unknown Expect: {expectation}")
    return None if _has_path(request) else text_response(404, "404: Not Found")


def check_size(request: web.BaseRequest, max_bytes: int) -> None:
    """Raise HttpError if the request line and headers together exceed `max_bytes`. aiohttp only limits each one."""
    size = len(request.method) + len(request.raw_path) + _LINE_BYTES
    for name, value in request.raw_headers:
        size += len(name) + len(value) + _HEADER_BYTES
    if size > max_bytes:
        raise HttpError(400, f"the request line and headers are larger than {max_bytes} bytes", closes=True)


def _has_path(request: web.BaseRequest) -> bool:
    """Return whether the target has a path without a line break. `OPTIONS *` and `CONNECT` have no path."""
    target = request.raw_path
    if target.startswith("/") and "%" not in target:
        return request.method != hdrs.METH_CONNECT
    path = request.rel_url.path_safe
    return path.startswith("/") and "\n" not in path
