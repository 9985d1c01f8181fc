"""Accepts the connections to all of a server's ports, within its budget of open files.

asyncio's own servers accept a whole backlog before a protocol can check any limit, and they log a traceback for every
failed `accept`. Here, connections wait in the kernel's backlog until there's a file for them.
"""

import asyncio
import errno
import logging
import socket
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from typing import Final

from raftsim.base.forking import close_in_children, transport_descriptor
from raftsim.network.addresses import join_address
from raftsim.network.connection_warnings import ConnectionWarnings
from raftsim.network.file_budget import FileBudget, Share
from raftsim.network.resolver import Resolver
from raftsim.network.tcp_options import set_tcp_options

KEEPALIVE_IDLE_S: Final = 15  # idle time before a TCP keepalive probe
KEEPALIVE_INTERVAL_S: Final = 5
DEAD_HOST_S: Final = 60
RETRY_S: Final = 0.1  # how long a port pauses, unless one of its connections closes first
_BATCH: Final = 16  # connections accepted per event loop iteration, so that a burst can't delay heartbeats
# Each system has only some of these options.
_TCP_OPTIONS: Final = {
    "TCP_NODELAY": 1,
    "TCP_KEEPIDLE": KEEPALIVE_IDLE_S,
    "TCP_KEEPALIVE": KEEPALIVE_IDLE_S,  # the same option on macOS
    "TCP_KEEPINTVL": KEEPALIVE_INTERVAL_S,
    "TCP_KEEPCNT": (DEAD_HOST_S - KEEPALIVE_IDLE_S) // KEEPALIVE_INTERVAL_S,
    "TCP_USER_TIMEOUT": DEAD_HOST_S * 1000,  # keepalive doesn't apply while sent data is unacknowledged
}
_logger: Final = logging.getLogger("raftsim.rpc")


class Acceptor:
    """Opens ports that share one `budget`. `resolver` resolves the hostnames to bind to."""

    def __init__(self, budget: FileBudget | None = None, resolver: Resolver | None = None) -> None:
        self.budget = budget or FileBudget()
        self._resolver = resolver or Resolver()

    async def listen(
        self, connect: Callable[[], asyncio.Protocol], hosts: Sequence[str], port: int, share: Share, backlog: int
    ) -> ListeningPort:
        """Listen on every address of `hosts`, and call `connect` for each connection's protocol. Raises OSError.

        The protocols must close the connections that exceed `share.limit`, or the port stops accepting.
        """
        ips = dict.fromkeys([ip for host in hosts for ip in await self._resolver.resolve(host)])
        with ExitStack() as on_failure:
            sockets = []
            skipped = []
            for ip in ips:
                try:
                    sockets.append(on_failure.enter_context(_bind(ip, port, backlog)))
                except OSError as error:
                    # A name such as localhost can have an IPv6 address on a host without IPv6.
                    if error.errno not in (errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL) or ip in hosts:
                        raise
                    skipped.append(error)
            if not sockets:
                raise skipped[0]
            listening = ListeningPort(sockets, connect, share, self.budget.overflow)
            await listening.start(backlog)
            on_failure.pop_all()
        return listening


class ListeningPort:
    """The listening sockets of one port. Closing the port leaves its accepted connections open."""

    def __init__(
        self, sockets: list[socket.socket], connect: Callable[[], asyncio.Protocol], share: Share, overflow: int
    ) -> None:
        self.number: int = sockets[0].getsockname()[1]
        self._sockets = sockets
        self._connect = connect
        self._share = share
        self._overflow = overflow
        self._loop = asyncio.get_running_loop()
        self._warnings = ConnectionWarnings(_logger, self._loop.time, subject="accepting connections")
        self._retry: asyncio.TimerHandle | None = None  # set while the port is paused
        self._open: set[socket.socket] = set()
        self._attaching: dict[asyncio.Task[None], socket.socket] = {}
        self._fallback_servers: list[asyncio.Server] = []

    async def start(self, backlog: int) -> None:
        try:
            self._watch()
        except NotImplementedError:  # Windows, where only simulated servers listen
            sockets, self._sockets = self._sockets, []
            for sock in sockets:
                self._fallback_servers.append(await self._loop.create_server(self._connect, sock=sock, backlog=backlog))

    def close(self) -> None:
        """Stop listening. Connections that were just accepted still reach their protocols."""
        self._cancel_retry()
        for sock in self._sockets:
            self._loop.remove_reader(sock.fileno())
            sock.close()
        self._sockets = []
        for server in self._fallback_servers:
            self._loop.call_soon(server.close)  # closing it now would leak a connection accepted in this iteration

    async def wait_closed(self) -> None:
        """Wait until every accepted connection has reached its protocol."""
        if self._attaching:
            await asyncio.wait(self._attaching)

    def _watch(self) -> None:
        self._cancel_retry()
        for sock in self._sockets:
            self._loop.add_reader(sock.fileno(), self._accept, sock)

    def _pause(self) -> None:
        for sock in self._sockets:
            self._loop.remove_reader(sock.fileno())
        self._retry = self._loop.call_later(RETRY_S, self._watch)

    def _cancel_retry(self) -> None:
        if self._retry is not None:
            self._retry.cancel()
            self._retry = None

    def _accept(self, listener: socket.socket) -> None:
        available = self._share.limit + self._overflow - self._share.open
        if available <= self._overflow:
            self._warn(listener, "the open file limit is too low for more connections")
        if available <= 0:
            self._pause()
            return
        for _ in range(min(available, _BATCH)):
            try:
                sock = listener.accept()[0]
            except BlockingIOError, ConnectionAbortedError:
                return
            except OSError as error:
                self._warn(listener, f"can't accept a connection: {error.strerror}")
                self._pause()
                return
            self._open.add(sock)
            self._share.open += 1
            task = self._loop.create_task(self._attach(sock))
            self._attaching[task] = sock
            task.add_done_callback(self._attached)

    async def _attach(self, sock: socket.socket) -> None:
        _configure(sock)
        protocol = _CountedProtocol(self._connect(), partial(self._release, sock))
        await self._loop.connect_accepted_socket(lambda: protocol, sock)

    def _attached(self, task: asyncio.Task[None]) -> None:
        sock = self._attaching.pop(task)
        if task.cancelled() or task.exception():
            sock.close()
            self._release(sock)
            if not task.cancelled():
                error = task.exception()
                reason = repr(error) if isinstance(error, OSError) else f"internal error: {error!r}"
                self._warnings.log_persistent(f"can't set up a connection to port {self.number}: {reason}")

    def _release(self, sock: socket.socket) -> None:
        if sock in self._open:
            self._open.remove(sock)
            self._share.open -= 1
            if self._retry is not None:
                self._watch()

    def _warn(self, listener: socket.socket, problem: str) -> None:
        self._warnings.log_persistent(f"{join_address(*listener.getsockname()[:2])}: {problem}")


class _CountedProtocol(asyncio.BaseProtocol):
    """Forwards a transport's callbacks to `protocol`, and calls `on_lost` when the connection closes."""

    def __init__(self, protocol: asyncio.Protocol, on_lost: Callable[[], None]) -> None:
        self._protocol = protocol
        self._on_lost = on_lost
        # The transport calls these directly, so reads have no overhead.
        self.data_received = protocol.data_received
        self.eof_received = protocol.eof_received

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        close_in_children(transport, transport_descriptor)
        self._protocol.connection_made(transport)

    def connection_lost(self, error: Exception | None) -> None:
        self._on_lost()
        self._protocol.connection_lost(error)

    def pause_writing(self) -> None:
        self._protocol.pause_writing()

    def resume_writing(self) -> None:
        self._protocol.resume_writing()


def _bind(ip: str, port: int, backlog: int) -> socket.socket:
    # This only parses the address, including any IPv6 zone, so it doesn't block.
    family, *_, address = socket.getaddrinfo(ip, port, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)[0]
    sock = socket.create_server(address, family=family, backlog=backlog)
    close_in_children(sock, lambda listener: listener.fileno())
    sock.settimeout(0)
    return sock


def _configure(sock: socket.socket) -> None:
    sock.settimeout(0)
    with suppress(OSError):  # the other end may have already reset the connection
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        set_tcp_options(sock, _TCP_OPTIONS)
