"""Socket options, and the fakes for testing either end of a connection without a socket."""

import asyncio
import logging
import socket
from typing import Any
from unittest.mock import Mock

import pytest

from raftsim.network.connection import Connection
from raftsim.network.connection_warnings import ConnectionWarnings
from raftsim.network.limits import RpcLimits
from raftsim.network.rpc_port import RpcPort
from raftsim.network.wire.cluster_key import NO_KEY
from raftsim.network.wire.frames import FrameDecoder
from raftsim.network.wire.handshake import Hello
from tests.network.helpers import FakeNode, info_of


class FakeTransport(asyncio.Transport):
    """Connects to `protocol` and records its output. `close` doesn't complete if `unsent_bytes` is set."""

    def __init__(self, protocol: asyncio.Protocol, host: str = "127.0.0.1", sock: socket.socket | None = None) -> None:
        super().__init__({"peername": (host, 5000), "socket": sock or Mock()})
        self.protocol = protocol
        self.written = b""
        self.unsent_bytes = 0
        self.reading = True
        self.closing = False
        self.closed = False
        protocol.connection_made(self)

    def payloads(self) -> list[bytes]:
        return FrameDecoder().feed(self.written)

    def receive(self, data: bytes) -> None:
        self.protocol.data_received(data)

    def write(self, data: Any) -> None:
        self.written += data

    def get_write_buffer_size(self) -> int:
        return self.unsent_bytes

    def pause_reading(self) -> None:
        self.reading = False

    def resume_reading(self) -> None:
        self.reading = True

    def is_closing(self) -> bool:
        return self.closing

    def close(self) -> None:
        self.closing = True
        if not self.unsent_bytes:
            self.abort()

    def abort(self) -> None:
        if not self.closed:
            self.closing = self.closed = True
            asyncio.get_running_loop().call_soon(self.protocol.connection_lost, None)


def rpc_port(**limits: Any) -> RpcPort:
    """Return the port of server n1 in cluster c, with the given limits."""
    port = RpcPort(
        Hello("c", info_of("n1", 1)),
        RpcLimits(**limits),
        ConnectionWarnings(logging.getLogger("raftsim.rpc")),
        api_url="",
        tls=None,
        key=NO_KEY,
        check_identity=lambda _peer, _process, on_result: on_result(""),
        greeted=Mock(),
        deliver=Mock(),
        deliver_urgent=Mock(),
    )
    port.service = FakeNode()
    return port


async def test_nagle_algorithm_is_disabled() -> None:
    with socket.socket() as sock:
        FakeTransport(Connection(rpc_port()), sock=sock)
        assert sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)


@pytest.mark.linux
async def test_timeout_for_unacknowledged_data_is_set() -> None:
    with socket.socket() as sock:
        FakeTransport(Connection(rpc_port(unacknowledged_s=7)), sock=sock)
        assert sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT) == 7000
