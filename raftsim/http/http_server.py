"""The HTTP server of the operator API on a TCP port: aiohttp, and the limits of its connections."""

from __future__ import annotations

import asyncio
import logging
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import Final

from aiohttp import web

from raftsim.http.client_connection import TOO_MANY, TOO_MANY_OF_ONE, ClientConnection
from raftsim.http.errors import HttpError
from raftsim.http.log_filter import is_own_error
from raftsim.http.origin_check import foreign_header
from raftsim.http.responder import LOGGER, Responder
from raftsim.http.server_interface import AgentView
from raftsim.network.connection_warnings import ConnectionWarnings
from raftsim.network.limits import HttpLimits
from raftsim.network.listening import stop_listening
from raftsim.network.tls.handshake_errors import TLS_REQUIRED
from raftsim.network.tls.ports import TlsPorts

STOP_TIMEOUT_S: Final = 1.0  # aiohttp takes up to half of it for each of its two steps
LINGER_S: Final = 1.0  # the rest of a refused body is read for this long, so that the client gets the response
BACKLOG: Final = 1024
NO_CLEARTEXT: Final = b"HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n"
_TICK_S: Final = 1.0
_ALLOW: Final = "Access-Control-Allow-Origin"
_AIOHTTP: Final = logging.getLogger("raftsim.http.aiohttp")
_AIOHTTP.addFilter(is_own_error)


class HttpServer:
    """Serves `agent` on one port of all `hosts`, without TLS if `tls` is None.

    `extra_headers` are added to every response below /v1. `names`: the names of this server, if it refuses requests
    from pages of other sites; None if it answers them. `Access-Control-Allow-Origin` in `extra_headers` can allow a
    site. `bursts`: requests that come together go through each stage together: reading, handler, node, sending. A stage
    takes an iteration of the event loop. Code that runs many times in a row is faster, and the kernel wakes the clients
    less often. Simulated servers do without, since it changes the order of their events.
    """

    def __init__(
        self,
        agent: AgentView,
        hosts: str | Sequence[str],
        port: int,
        limits: HttpLimits | None = None,
        *,
        extra_headers: Mapping[str, str] | None = None,
        tls: TlsPorts | None = None,
        names: Collection[str] | None = None,
        bursts: bool = True,
    ) -> None:
        self.port = port  # if it is 0, the actual one after the start
        self._hosts = hosts
        self._limits = limits or HttpLimits()
        self._names = names if names is None else tuple(names)
        self._open: dict[asyncio.BaseProtocol, ClientConnection] = {}
        self._responder = Responder(agent, self._open, lambda: self._limits, self._refuse_other_sites, bursts)
        self._set_extra_headers(extra_headers or {})
        self._tls = tls
        self._warnings = ConnectionWarnings(LOGGER)
        self._of_each_client: Counter[str] = Counter()
        self._runner: web.AppRunner | None = None
        self._aiohttp: web.Server | None = None
        self._listener: asyncio.Server | None = None
        self._timer: asyncio.TimerHandle | None = None

    async def start(self) -> None:
        """Begin to listen. Raises OSError, for example if the port is in use."""
        loop = asyncio.get_running_loop()
        limits = self._limits
        self._runner = web.AppRunner(
            self._responder.application(limits.max_head_bytes),
            access_log=None,
            logger=_AIOHTTP,
            handler_cancellation=True,
            shutdown_timeout=STOP_TIMEOUT_S / 2,
            keepalive_timeout=limits.idle_s,
            lingering_time=LINGER_S,
            max_line_size=limits.max_head_bytes,
            max_field_size=limits.max_head_bytes,
            max_headers=limits.max_headers,
            auto_decompress=False,
        )
        await self._runner.setup()
        self._aiohttp = self._runner.server
        try:
            self._listener = await loop.create_server(self.connect, self._hosts, self.port, backlog=BACKLOG)
        except OSError:
            await self._runner.cleanup()
            raise
        self.port = self._listener.sockets[0].getsockname()[1]
        self._timer = loop.call_later(_TICK_S, self._again)

    @property
    def connections(self) -> int:
        """The number of open connections."""
        return len(self._open)

    def reload(self, limits: HttpLimits, extra_headers: Mapping[str, str]) -> None:
        """Replace the settings. Open connections stay, even if they exceed the new limits."""
        self._limits = limits
        self._set_extra_headers(extra_headers)

    def tick(self) -> None:
        """Called once a second: close connections that have timed out."""
        for connection in list(self._open.values()):
            connection.tick()

    async def stop(self) -> None:
        """Refuse new connections, wait STOP_TIMEOUT_S at most for responses under way, and close all connections."""
        if self._shut() and self._runner is not None:
            self._responder.end_streams()
            await self._runner.cleanup()
            await self._responder.cancelled()

    def abort(self) -> None:
        """Refuse new connections and break all open ones, as if the process was killed."""
        self._shut()
        for connection in list(self._open.values()):
            connection.transport.abort()

    def connect(self) -> asyncio.Protocol:
        """The protocol for a new connection."""
        assert self._aiohttp is not None
        connection = ClientConnection(self._aiohttp(), lambda: self._limits, self._refusal, self._lost)
        if self._tls is None:
            return connection
        return self._tls.accept_client(
            connection, in_the_clear=lambda _: (NO_CLEARTEXT, TLS_REQUIRED), complain=self._warnings.tell
        )

    def _shut(self) -> bool:
        """Stop listening; False if the server does not listen."""
        if self._listener is None or self._timer is None:
            return False
        stop_listening(self._listener)
        self._timer.cancel()
        self._listener = self._timer = None
        return True

    def _refusal(self, connection: ClientConnection) -> bytes | None:
        """Admit a new connection and return None, or return the response that refuses it."""
        if self._listener is None:  # the event loop accepted it just before the server stopped
            return b""
        most = self._limits.max_conns_per_client
        if most and self._of_each_client[connection.address] >= most:
            return TOO_MANY_OF_ONE
        if len(self._open) >= self._limits.max_conns:
            idle = max(self._open.values(), key=lambda other: other.idle_s)
            if not idle.idle_s:
                return TOO_MANY
            idle.transport.abort()
        self._of_each_client[connection.address] += 1
        self._open[connection.http] = connection
        return None

    def _lost(self, connection: ClientConnection) -> None:
        del self._open[connection.http]
        self._of_each_client[connection.address] -= 1
        if self._of_each_client[connection.address] == 0:
            del self._of_each_client[connection.address]

    def _set_extra_headers(self, headers: Mapping[str, str]) -> None:
        self._responder.extra_headers = headers
        self._allowed_site = {name.lower(): value for name, value in headers.items()}.get(_ALLOW.lower(), "")

    def _refuse_other_sites(self, headers: Mapping[str, str]) -> None:
        """Raise HttpError for a request from a page of another site that may not use this server."""
        if self._names is None:
            return
        host, origin = headers.get("Host", ""), headers.get("Origin", "")
        header = foreign_header(host, origin, self.port, self._names, self._allowed_site)
        if header:
            raise HttpError(403, f"{header} is of another site. http_api_response_headers can allow it: {_ALLOW}")

    def _again(self) -> None:
        self.tick()
        self._timer = asyncio.get_running_loop().call_later(_TICK_S, self._again)
