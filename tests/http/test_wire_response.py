"""Responses are sent byte for byte as an aiohttp application would send them, without its default headers."""

from __future__ import annotations

import asyncio
import re
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from itertools import product

import pytest
from aiohttp import HttpVersion11, web

from raftsim.http import request_head
from raftsim.http.wire_response import SIZED_BYTES, BufferedResponse, StreamedResponse

HEADERS = {"X-Nomad-Index": "7"}
DATE = re.compile(rb"Date: \w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT")
LAST_REQUEST = "GET /buffered?status=200&size=4 HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"


def parameters(request: web.BaseRequest) -> tuple[int, bytes]:
    return int(request.query.get("status", 200)), b"x" * int(request.query.get("size", 0))


async def send_in_pieces(request: web.BaseRequest, response: web.StreamResponse, body: bytes) -> web.StreamResponse:
    await response.prepare(request)
    if request.method != "HEAD":
        await response.write(body[:1])
        await response.write(body[1:])
    return response


async def with_aiohttp_classes(request: web.Request) -> web.StreamResponse:
    status, body = parameters(request)
    if request.path != "/streamed":
        response = web.Response(status=status, headers=HEADERS, body=body)
        if len(body) > SIZED_BYTES and request.version >= HttpVersion11:
            response.enable_chunked_encoding()
        if "closes" in request.query:
            response.force_close()
        return response
    stream = web.StreamResponse(status=status, headers=HEADERS)
    if request.version < HttpVersion11:
        if "sized" in request.query:
            stream.content_length = len(body)
        else:
            stream.force_close()
    return await send_in_pieces(request, stream, body)


async def with_own_classes(request: web.BaseRequest) -> web.StreamResponse:
    if rejection := request_head.unsupported(request, request.transport):
        return BufferedResponse(request, rejection.status, rejection.headers, rejection.body)
    status, body = parameters(request)
    if request.path != "/streamed":
        return BufferedResponse(request, status, HEADERS, body, closes="closes" in request.query)
    size = len(body) if "sized" in request.query else None
    return await send_in_pieces(request, StreamedResponse(request, status, HEADERS, size), body)


async def remove_default_headers(_: web.Request, response: web.StreamResponse) -> None:
    del response.headers["Server"]
    if response.headers.get("Content-Type") == "application/octet-stream":
        del response.headers["Content-Type"]


@asynccontextmanager
async def serving(runner: web.BaseRunner) -> AsyncIterator[Callable[[str], Awaitable[bytes]]]:
    """Yield a function that sends a request, and returns everything that's received until the connection closes."""

    async def exchange(request: str) -> bytes:
        reader, writer = await asyncio.open_connection(*runner.addresses[0])
        writer.write((request + LAST_REQUEST).encode())  # The last response shows whether the connection stayed open.
        received = await reader.read()
        writer.close()
        await writer.wait_closed()
        return DATE.sub(b"Date", received)

    await runner.setup()
    try:
        await web.TCPSite(runner, "127.0.0.1", 0).start()
        yield exchange
    finally:
        await runner.cleanup()


async def assert_same_responses(requests: list[str]) -> None:
    application = web.Application()
    application.router.add_route("*", "/{path:.*}", with_aiohttp_classes)
    application.on_response_prepare.append(remove_default_headers)
    async with (
        serving(web.AppRunner(application, access_log=None)) as expected,
        serving(web.ServerRunner(web.Server(with_own_classes, access_log=None))) as actual,
    ):
        for request in requests:
            assert await actual(request) == await expected(request), request


@pytest.mark.parametrize("method", ["GET", "HEAD"])
@pytest.mark.parametrize("protocol", ["HTTP/1.1", "HTTP/1.0\r\nConnection: keep-alive"])
async def test_framing(method: str, protocol: str) -> None:
    sizes = (0, SIZED_BYTES, SIZED_BYTES + 1)
    targets = [f"/buffered?status={status}&size={size}" for status, size in product((200, 204, 304, 599), sizes)]
    targets += ["/buffered?size=3&closes", "/streamed?size=3", "/streamed?size=3&sized", "/streamed?size=0"]
    await assert_same_responses([f"{method} {target} {protocol}\r\nHost: x\r\n\r\n" for target in targets])


async def test_expect_header() -> None:
    cases = product(("1.1", "1.0"), ("100-Continue", "other", ""))
    request = "GET / HTTP/{}\r\nHost: x\r\nConnection: keep-alive\r\nExpect: {}\r\n\r\n"
    await assert_same_responses([request.format(version, expectation) for version, expectation in cases])


async def test_targets_without_a_usable_path() -> None:
    lines = ("OPTIONS *", "GET /a%0Ab", "GET /a%20b", "GET /a?b=%0A", "GET http://x", "GET http://x/a")
    await assert_same_responses([f"{line} HTTP/1.1\r\nHost: x\r\n\r\n" for line in lines])
