"""The base class for both ends of a TCP connection to the RPC port.

A connection knows nothing about Raft. If it receives bytes that it can't decode, only that connection is closed.
"""

import asyncio
import contextlib
import socket
from dataclasses import replace
from typing import cast

from raftsim.network.rpc_port import RpcPort
from raftsim.network.tcp_options import set_tcp_options
from raftsim.network.wire.frames import MAX_FIRST_BYTES, FrameDecoder


class Connection(asyncio.Protocol):
    """Handles socket options, frame decoding, and shutdown. The `ended` event is set when the connection closes."""

    def __init__(self, port: RpcPort) -> None:
        self.own_hello = replace(port.own_hello, nonce=port.key.nonce())
        self.key = port.key
        self.hellos: tuple[bytes, ...] = ()  # both Hello payloads, kept while waiting for the key proof
        self.limits = port.limits
        self.ended = asyncio.Event()
        self.transport: asyncio.Transport  # set once the connection is established
        self._is_connected = False
        self.frames = FrameDecoder(MAX_FIRST_BYTES)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast("asyncio.Transport", transport)
        self._is_connected = True
        sock = transport.get_extra_info("socket")
        with contextlib.suppress(OSError):  # the peer may have already closed the socket
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            # Linux only. Without this, recovery from a partition has to wait for TCP's retransmission backoff.
            set_tcp_options(sock, {"TCP_USER_TIMEOUT": int(self.limits.unacknowledged_s * 1000)})

    def connection_lost(self, _error: Exception | None) -> None:
        self.ended.set()

    def abort(self) -> None:
        """Close the connection immediately, discarding any unsent data."""
        if self._is_connected:
            self.transport.abort()
