"""A busy event loop can outlast the short first attempt for an address, although the server has accepted it."""

import asyncio
import socket
import time

import pytest
import uvloop

from tests.network.fake_dns import FakeDns

FIRST_ATTEMPT_S = 0.01


class Recorder(asyncio.Protocol):
    def __init__(self):
        self.events = []
        self.received = asyncio.Event()

    def connection_made(self, _transport):
        self.events.append("made")

    def data_received(self, data):
        self.events.append(data)
        self.received.set()

    def connection_lost(self, _error):
        self.events.append("lost")


def stall_after(iterations):
    if iterations:
        asyncio.get_running_loop().call_soon(stall_after, iterations - 1)
    else:
        time.sleep(2 * FIRST_ATTEMPT_S)


def greet(listener, client_address):
    while True:
        connection, address = listener.accept()
        if address == client_address:
            connection.sendall(b"!")
            return connection
        connection.close()


@pytest.mark.parametrize("run", [asyncio.run, uvloop.run], ids=["asyncio", "uvloop"])
@pytest.mark.parametrize("iterations", range(1, 5))
def test_protocol_never_sees_an_abandoned_attempt(run, iterations, monkeypatch):
    async def resolve(_host):
        stall_after(iterations)
        return ["127.0.0.1"] * 2

    async def dial(listener):
        protocol = Recorder()
        async with dialer.dial(protocol, "server", listener.getsockname()[1], timeout_s=30) as transport:
            with greet(listener, transport.get_extra_info("sockname")):
                await protocol.received.wait()
                transport.abort()
        return list(protocol.events)

    dialer = FakeDns().dialer()
    monkeypatch.setattr(dialer.resolver, "resolve", resolve)
    monkeypatch.setattr("raftsim.network.dialer.FIRST_ATTEMPT_S", FIRST_ATTEMPT_S)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(30)
        assert run(dial(listener)) == ["made", b"!"]
