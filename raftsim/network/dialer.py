"""Opens the outbound TCP connections of a server or client."""

import asyncio
from collections import deque
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial

from raftsim.base.forking import close_in_children, transport_descriptor
from raftsim.base.host_addresses import FIRST_ATTEMPT_S
from raftsim.network.addresses import endpoint
from raftsim.network.resolver import Resolver


class Dialer:
    """Connects to hosts by name or IP address. The time that a lookup takes never counts toward a connect timeout."""

    def __init__(self, resolver: Resolver | None = None) -> None:
        self.resolver = resolver or Resolver()

    @asynccontextmanager
    async def dial(
        self, protocol: asyncio.Protocol, host: str, port: int, timeout_s: float
    ) -> AsyncIterator[asyncio.Transport]:
        """Connect `protocol` to the first of the host's addresses that accepts, and yield the transport.

        Each address gets `timeout_s`, which also covers the handshake in the `async with` block. Several addresses
        first get a short attempt each. The caller closes the connection. Raises OSError, which is a
        ConnectionRefusedError only if every address refused.
        """
        transport, deadline = await self._connect(protocol, host, port, timeout_s)
        async with asyncio.timeout_at(deadline):
            yield transport

    async def prepare(self, address: str) -> None:
        """Resolve `host:port` in advance, so that a slow lookup can't use up a timeout around a whole request.

        Raises OSError, or ValueError if the address is invalid.
        """
        host, _ = endpoint(address)
        await self.resolver.resolve(host)

    async def _connect(
        self, protocol: asyncio.Protocol, host: str, port: int, timeout_s: float
    ) -> tuple[asyncio.Transport, float]:
        """Return the transport and the deadline for its handshake."""
        loop = asyncio.get_running_loop()
        errors = []
        ips = await self.resolver.resolve(host)
        first_s = min(timeout_s, FIRST_ATTEMPT_S) if len(ips) > 1 else timeout_s
        attempts = deque((ip, first_s) for ip in ips)
        while attempts:
            ip, connect_s = attempts.popleft()
            deadline = loop.time() + timeout_s
            try:
                async with asyncio.timeout(connect_s) as timeout:
                    factory = partial(_Attempt, protocol, timeout) if len(ips) > 1 else lambda: protocol
                    transport, _ = await loop.create_connection(factory, ip, port)
                close_in_children(transport, transport_descriptor)
                return transport, deadline
            except OSError as error:
                if isinstance(error, TimeoutError) and connect_s < timeout_s:
                    attempts.append((ip, timeout_s))
                else:
                    errors.append(error)
        raise next((error for error in errors if not isinstance(error, ConnectionRefusedError)), errors[0])


class _Attempt(asyncio.Protocol):
    """Passes a connection to `protocol` only if the attempt can no longer time out.

    A protocol can't be connected twice, and a busy event loop may notice a connection and its timeout together.
    """

    def __init__(self, protocol: asyncio.Protocol, timeout: asyncio.Timeout) -> None:
        self._protocol = protocol
        self._timeout = timeout

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        if not (self._timeout.expired() or transport.is_closing()):
            self._timeout.reschedule(None)
            transport.set_protocol(self._protocol)
            self._protocol.connection_made(transport)
