"""Tests that a connection is closed even if the port closes in the iteration in which it is accepted."""

from __future__ import annotations

import asyncio
import socket

import pytest

from raftsim.network.listening import stop_listening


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
