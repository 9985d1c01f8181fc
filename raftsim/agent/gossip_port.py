"""Listen on the port that Nomad uses for gossip, and forward its connections to the RPC port.

raftsim doesn't gossip, but Nomad operators specify this port in `retry_join` and `server join`.
"""

from __future__ import annotations

import asyncio
import logging
from typing import Final

from raftsim.network.addresses import join_address
from raftsim.network.listening import stop_listening

_logger: Final = logging.getLogger("raftsim.agent")
MAX_CONNECTIONS: Final = 64
_READ_BYTES: Final = 64 << 10


class GossipPort:
    """A TCP proxy from `listen` to the RPC port at `rpc`. It relies on the RPC port to close idle connections."""

    def __init__(self, listen: tuple[str, int], rpc: tuple[str, int]) -> None:
        self._listen = listen
        self._rpc = rpc
        self._server: asyncio.Server | None = None
        self._connections: set[asyncio.StreamWriter] = set()

    async def start(self) -> None:
        """Start listening. If the port is in use, only log a warning, because earlier versions ignored this setting."""
        try:
            self._server = await asyncio.start_server(self._forward, *self._listen)
        except OSError as error:
            _logger.warning("ports.serf: can't listen on %s: %s", join_address(*self._listen), error.strerror)

    def stop(self) -> None:
        if self._server is not None:
            stop_listening(self._server)
        for writer in self._connections:
            writer.transport.abort()

    async def _forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._connections.add(writer)
        try:
            if len(self._connections) <= MAX_CONNECTIONS:
                rpc_reader, rpc_writer = await asyncio.open_connection(*self._rpc)
                try:
                    await asyncio.gather(_copy(reader, rpc_writer), _copy(rpc_reader, writer))
                finally:
                    rpc_writer.transport.abort()
        except OSError as error:
            _logger.debug("gossip port connection closed: %s", error)
        finally:
            self._connections.discard(writer)
            writer.transport.abort()


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while data := await reader.read(_READ_BYTES):
        writer.write(data)
        await writer.drain()
    writer.close()
    await writer.wait_closed()
