"""Serve the operator API on a TCP port using aiohttp, and enforce connection limits."""

import asyncio
import logging
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Final

from aiohttp import web

from raftsim.base.counts import Recount, recount_each
from raftsim.http.client_connection import TOO_MANY, TOO_MANY_FROM_CLIENT, ClientConnection
from raftsim.http.errors import HttpError
from raftsim.http.interceptor import Interceptor
from raftsim.http.log_filter import is_own_error
from raftsim.http.origin_check import refusal
from raftsim.http.responder import LOGGER, Responder
from raftsim.http.server_interface import AgentView
from raftsim.network.acceptor import Acceptor, ListeningPort
from raftsim.network.connection_warnings import ConnectionWarnings
from raftsim.network.limits import HttpLimits
from raftsim.network.time_slices import CpuClock
from raftsim.network.tls.handshake_errors import TLS_REQUIRED
from raftsim.network.tls.ports import TlsPorts
from raftsim.server.storage.file_system import OS_FILES, FileSystem

STOP_TIMEOUT_S: Final = 1.0  # time that responses in progress get to finish
LINGER_S: Final = 1.0  # time to spend draining a rejected request's body, so that the client receives the response
BACKLOG: Final = 1024  # further connections are delayed or refused until the server accepts these
NO_CLEARTEXT: Final = b"HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n"
_TICK_S: Final = 1.0
_AIOHTTP: Final = logging.getLogger("raftsim.http.aiohttp")
_AIOHTTP.addFilter(is_own_error)


class HttpServer:
    """Serves the API for `agent` on the same port of every address in `hosts`. TLS is off if `tls` is None.

    `extra_headers` are added to every response under /v1. Snapshot transfers use temporary files in `files`.

    Requests from other sites are rejected, unless the agent's settings allow them. `names` lists this server's
    hostnames, so that they aren't taken for other sites.

    With `bursts`, handlers start in the next event loop iteration, so that requests that arrive together move through
    each step as a batch (see handler_run.py). Running the same code many times in a row is faster, and their writes
    share a sync. A server with a single connection doesn't wait. Simulated servers turn bursts off because they change
    the order of events.

    With `filter_workers`, regular expressions run in child processes. A live server needs that to keep sending
    heartbeats, and it must call `stop` to end those processes.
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
        names: Collection[str] = (),
        bursts: bool = True,
        acceptor: Acceptor | None = None,
        cpu_clock: CpuClock | None = None,
        files: FileSystem = OS_FILES,
        filter_workers: bool = False,
        interceptor: Interceptor | None = None,
    ) -> None:
        self.port = port  # if 0, start() replaces it with the actual port
        self._hosts = [hosts] if isinstance(hosts, str) else hosts
        self._is_wildcard = not {"0.0.0.0", "::"}.isdisjoint(self._hosts)
        self._acceptor = acceptor or Acceptor()
        self._files = self._acceptor.budget.http
        self._limits = limits or HttpLimits()
        self._agent = agent
        self._names = tuple(names)
        self._open: dict[asyncio.BaseProtocol, ClientConnection] = {}
        self._responder = Responder(
            agent,
            self._open,
            lambda: self._limits,
            self._reject_cross_origin,
            bursts,
            cpu_clock,
            files,
            filter_workers,
            interceptor,
        )
        self._responder.extra_headers = extra_headers or {}
        self._tls = tls
        self._warnings = ConnectionWarnings(LOGGER)
        self._per_client: Counter[str] = Counter()
        self._runner: web.ServerRunner | None = None
        self._aiohttp: web.Server | None = None
        self._listener: ListeningPort | None = None
        self._timer: asyncio.TimerHandle | None = None

    async def start(self) -> None:
        """Start listening. Raises OSError if that fails, for example because the port is in use."""
        loop = asyncio.get_running_loop()
        limits = self._limits
        self._aiohttp = web.Server(
            self._responder.respond,
            access_log=None,
            logger=_AIOHTTP,
            handler_cancellation=True,
            keepalive_timeout=limits.idle_s,
            lingering_time=LINGER_S,
            max_line_size=limits.max_head_bytes,
            max_field_size=limits.max_head_bytes,
            max_headers=limits.max_headers,
            auto_decompress=False,
        )
        self._runner = web.ServerRunner(self._aiohttp)
        await self._runner.setup()
        try:
            self._listener = await self._acceptor.listen(self.connect, self._hosts, self.port, self._files, BACKLOG)
        except OSError:
            await self._runner.cleanup()
            raise
        self.port = self._listener.number
        self._timer = loop.call_later(_TICK_S, self._tick_and_reschedule)

    @property
    def connections(self) -> int:
        """The number of open connections."""
        return len(self._open)

    def reload(self, limits: HttpLimits, extra_headers: Mapping[str, str]) -> None:
        """Apply new settings. Existing connections stay open even if they exceed the new limits."""
        self._limits = limits
        self._responder.extra_headers = extra_headers

    def tick(self) -> None:
        """Close connections that have timed out. Called once per second."""
        for connection in list(self._open.values()):
            connection.tick()

    async def stop(self) -> None:
        """Stop listening, wait up to STOP_TIMEOUT_S for in-flight responses, and then close all connections."""
        if self._stop_listening() and self._runner is not None:
            self._responder.end_streams()
            # aiohttp's own timeout raises InvalidStateError if it expires just as a handler returns.
            deadline = asyncio.get_running_loop().call_later(STOP_TIMEOUT_S, self.abort)
            await self._runner.cleanup()
            deadline.cancel()
            await self._responder.wait_for_background_tasks()

    def abort(self) -> None:
        """Stop listening and abort all open connections, as if the process had been killed."""
        self._stop_listening()
        for connection in list(self._open.values()):
            connection.transport.abort()

    def connect(self) -> asyncio.Protocol:
        """Create the protocol for a new connection."""
        assert self._aiohttp is not None
        connection = ClientConnection(self._aiohttp(), lambda: self._limits, self._admit, self._on_lost)
        if self._tls is None:
            return connection
        return self._tls.accept_client(
            connection, on_cleartext=lambda _: (NO_CLEARTEXT, TLS_REQUIRED), on_error=self._warnings.warn
        )

    def _stop_listening(self) -> bool:
        """Stop listening. Returns False if the server wasn't listening."""
        if self._listener is None or self._timer is None:
            return False
        self._listener.close()
        self._timer.cancel()
        self._listener = self._timer = None
        return True

    def recount(self) -> Iterator[Recount]:
        addresses = (connection.address for connection in self._open.values())
        yield from recount_each("HTTP connections from", self._per_client, addresses)
        yield from self._responder.recount()

    def _admit(self, connection: ClientConnection) -> bytes | None:
        """Accept a new connection and return None, or return the response to reject it with."""
        if self._listener is None:  # the event loop accepted the connection just before the server stopped
            return b""
        max_conns = min(self._limits.max_conns, self._files.limit)
        per_client_limit = self._limits.max_conns_per_client
        if per_client_limit and self._per_client[connection.address] >= per_client_limit:
            same_client = (other for other in self._open.values() if other.address == connection.address)
            if not _make_room(same_client, per_client_limit):
                return TOO_MANY_FROM_CLIENT
        if len(self._open) >= max_conns and not _make_room(self._open.values(), max_conns):
            idlest = max(self._open.values(), key=lambda other: other.idle_s)
            if not idlest.idle_s:
                return TOO_MANY
            idlest.transport.abort()
        self._per_client[connection.address] += 1
        self._open[connection.http] = connection
        return None

    def _on_lost(self, connection: ClientConnection) -> None:
        del self._open[connection.http]
        self._per_client[connection.address] -= 1
        if self._per_client[connection.address] == 0:
            del self._per_client[connection.address]

    def _reject_cross_origin(self, headers: Mapping[str, str], connection: ClientConnection) -> None:
        """Raise HttpError if the request comes from a web page whose origin isn't allowed to use this server."""
        allowed = self._agent.api_settings.allowed_origin
        address, tls = connection.local_address, bool(self._tls)
        if error := refusal(headers, address, self.port, self._names, allowed, tls=tls, is_wildcard=self._is_wildcard):
            raise HttpError(403, error)

    def _tick_and_reschedule(self) -> None:
        self.tick()
        self._timer = asyncio.get_running_loop().call_later(_TICK_S, self._tick_and_reschedule)


def _make_room(connections: Iterable[ClientConnection], limit: int) -> bool:
    """Return whether another connection fits, closing one that its client has closed if necessary."""
    unfinished = [connection for connection in connections if not connection.is_finished]
    if len(unfinished) < limit:
        return True
    for connection in unfinished:
        if connection.is_lingering:
            connection.transport.close()
            return True
    return False
