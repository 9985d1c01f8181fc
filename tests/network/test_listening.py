"""Tests that a connection is closed even if the port closes in the iteration in which it is accepted."""

from __future__ import annotations

import asyncio
import errno
import os
import socket

import pytest

from raftsim.network.listening import cannot_listen, refuse_cleartext, stop_listening
from raftsim.network.wire.refusal import NO_CLEARTEXT


class Accepted(asyncio.Protocol):
    def __init__(self, log: list[str]) -> None:
        self.log = log
        log.append("accepted")

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.log.append("made")
        transport.close()


@pytest.mark.parametrize("turns", range(5))
async def test_stop_listening_does_not_leak_accepted_connections(turns: int) -> None:
    log: list[str] = []
    server = await asyncio.get_running_loop().create_server(lambda: Accepted(log), "127.0.0.1", 0)
    place = server.sockets[0].getsockname()
    with socket.create_connection(place):
        for _ in range(turns):
            await asyncio.sleep(0)
        stop_listening(server)
        await server.wait_closed()
    assert log in ([], ["accepted", "made"])
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(place)


@pytest.mark.parametrize(
    ("error", "reason"),
    [
        (OSError(errno.EPERM, "error while binding"), os.strerror(errno.EPERM)),
        (socket.gaierror(-2, "unknown host"), "unknown host"),
        (OSError("no usable address"), "no usable address"),
    ],
)
def test_listen_error_reports_the_address_and_cause(error: OSError, reason: str) -> None:
    reported = cannot_listen(error, "peers", "host:4647")
    assert reported.errno == error.errno
    assert "host:4647" in str(reported)
    assert str(reported).endswith(reason)


def test_only_cleartext_http_requests_get_an_http_response() -> None:
    assert b"https://api" in refuse_cleartext("https://api", b"GET /")[0]
    for data in (b"HTTP/1.1 200", bytes(4)):
        assert refuse_cleartext("https://api", data)[0] == NO_CLEARTEXT
