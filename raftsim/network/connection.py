"""The base class for both ends of a TCP connection at the RPC port.

A connection knows nothing about Raft. Bytes that it can't decode close only this connection.
"""

from __future__ import annotations

import asyncio
import contextlib
import socket
from dataclasses import replace
from typing import cast

from raftsim.network.rpc_port import RpcPort
from raftsim.network.wire.frames import MAX_FIRST_BYTES, FrameDecoder


class Connection(asyncio.Protocol):
    """Socket options, frame decoding and the end of a connection. `ended` is set when it is closed."""

    def __init__(self, port: RpcPort) -> None:
        self.mine = replace(port.mine, nonce=port.key.nonce())
        self.key = port.key
        self.hellos: tuple[bytes, ...] = ()  # both payloads, while the proof of the key is expected
        self.limits = port.limits
        self.ended = asyncio.Event()
        self.transport: asyncio.Transport  # once the connection is made
        self._is_made = False
        self.frames = FrameDecoder(MAX_FIRST_BYTES)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast("asyncio.Transport", transport)
        self._is_made = True
        sock = transport.get_extra_info("socket")
        with contextlib.suppress(OSError):  # the peer may have closed it
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if hasattr(socket, "TCP_USER_TIMEOUT"):  # Linux: otherwise a healed partition waits for TCP's back-off
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, int(self.limits.unacknowledged_s * 1000))

    def connection_lost(self, _error: Exception | None) -> None:
        self.ended.set()

    def abort(self) -> None:
        """Close at once; unsent data is lost."""
        if self._is_made:
            self.transport.abort()
