"""Listen on the port that Nomad uses for gossip, and forward its connections to the RPC port.

raftsim doesn't gossip, but Nomad operators specify this port in `retry_join` and `server join`.
"""

import asyncio
import logging
from collections.abc import Callable, Iterator
from typing import Final

from raftsim.base.counts import Recount
from raftsim.network import peer_streams
from raftsim.network.acceptor import Acceptor, ListeningPort
from raftsim.network.addresses import join_address
from raftsim.network.dialer import Dialer
from raftsim.network.discovery_request import CONNECT_S
from raftsim.network.listening import BACKLOG

_logger: Final = logging.getLogger("raftsim.agent")
MAX_CONNECTIONS: Final = 64  # Beyond this, the oldest connection is closed.
_READ_BYTES: Final = 64 << 10


class GossipPort:
    """A TCP proxy from `listen` to the RPC port at `rpc`. It relies on the RPC port to close idle connections."""

    def __init__(self, listen: tuple[str, int], rpc: tuple[str, int], dialer: Dialer, acceptor: Acceptor) -> None:
        self._listen = listen
        self._rpc = rpc
        self._dialer = dialer
        self._acceptor = acceptor
        self._server: ListeningPort | None = None
        self._connections: dict[asyncio.StreamWriter, None] = {}  # oldest first

    async def start(self) -> None:
        """Start listening. If the port is in use, only log a warning, because earlier versions ignored this setting."""
        host, port = self._listen
        files = self._acceptor.budget.gossip
        try:
            self._server = await self._acceptor.listen(self._connect, [host], port, files, BACKLOG)
        except OSError as error:
            _logger.warning("ports.serf: can't listen on %s: %s", join_address(*self._listen), error.strerror)

    def stop(self) -> None:
        if self._server is not None:
            self._server.close()
        for writer in self._connections:
            writer.transport.abort()

    def recount(self, count_accepted: Callable[[int], int]) -> Iterator[Recount]:
        files = self._acceptor.budget.gossip
        accepted = 0 if self._server is None else count_accepted(self._server.number)
        yield "files for gossip connections", files.open, accepted + files.count_users()

    def _connect(self) -> asyncio.Protocol:
        return asyncio.StreamReaderProtocol(asyncio.StreamReader(), self._forward)

    async def _forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        # Dropping the oldest keeps silent connections from locking out a joining server.
        if len(self._connections) >= min(MAX_CONNECTIONS, self._acceptor.budget.gossip_connections):
            oldest = next(iter(self._connections))
            del self._connections[oldest]
            oldest.transport.abort()
        self._connections[writer] = None
        try:
            with self._acceptor.budget.gossip.use():
                rpc_reader, rpc_writer = await peer_streams.dial(*self._rpc, None, self._dialer, CONNECT_S)
                try:
                    await asyncio.gather(_copy(reader, rpc_writer), _copy(rpc_reader, writer))
                finally:
                    rpc_writer.transport.abort()
        except OSError as error:
            _logger.debug("gossip port connection closed: %s", error)
        finally:
            self._connections.pop(writer, None)
            writer.transport.abort()


async def _copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    # uvloop raises RuntimeError on a write to a closed connection.
    while (data := await reader.read(_READ_BYTES)) and not writer.is_closing():
        writer.write(data)
        await writer.drain()
    writer.close()
    await writer.wait_closed()
