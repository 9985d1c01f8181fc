"""Test the requests that are rejected before they reach a handler."""

import pytest

from raftsim.http.http_server import HttpServer
from tests.http.fakes import Client, exchange


@pytest.mark.parametrize(
    ("version", "expectation", "start"),
    [
        (b"1.1", b"100-Continue", b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 "),
        (b"1.1", b"other", b"HTTP/1.1 417 "),
        (b"1.1", b"", b"HTTP/1.1 200 "),
        (b"1.0", b"100-Continue", b"HTTP/1.0 200 "),
        (b"1.0", b"other", b"HTTP/1.0 200 "),
    ],
)
async def test_expect_header(server: HttpServer, version: bytes, expectation: bytes, start: bytes) -> None:
    client = await Client.connect(server.port)
    client.send(
        b"GET /v1/regions HTTP/%b\r\nHost: x\r\nConnection: close\r\nExpect: %b\r\n\r\n" % (version, expectation)
    )
    assert (await client.closed()).startswith(start)


@pytest.mark.parametrize(
    ("line", "is_rejected"),
    [
        ("OPTIONS *", True),
        ("GET /a%0Ab", True),
        ("GET /a%20b", False),
        ("GET /a?b=%0A", False),
        ("GET http://x/a", False),
    ],
)
async def test_target_needs_a_usable_path(server: HttpServer, line: str, is_rejected: bool) -> None:
    assert ((await exchange(server.port, line)).body == b"404: Not Found") == is_rejected
