"""TCP sockets on the simulated network.

Inside a simulation, `socket.socket()` returns one of these. They work with asyncio's standard transports and servers,
and with blocking clients and servers that run on threads.
"""

import errno
import itertools
import os
import socket
from collections import deque
from collections.abc import Callable, Iterable, Mapping
from random import Random
from typing import Any, Final, NoReturn, Protocol
from weakref import WeakValueDictionary

from raftsim.virtual.cpython_internals import SocketWithoutFile
from raftsim.virtual.isolation import outside_simulation
from raftsim.virtual.threads import wait

CLIENT: Final = "client"  # the host that the program runs on
_LOCAL: Final = "127.0.0.1"
_LOCAL_NAMES: Final = {None, "", "localhost", _LOCAL, "0.0.0.0", "::", "::1"}
_FIRST_PORT: Final = 40_000  # for outgoing connections, and for servers that bind to port 0
_FIRST_FD: Final = 1 << 30  # higher than any real file descriptor
_BUFFER: Final = 1 << 18  # bytes that a connection buffers until the receiver reads them
_SEGMENT: Final = 1448  # typical TCP segment size, in bytes

Address = tuple[str, int]

# Sockets that outlived their run, such as in a global connection pool. They get descriptors that no run assigns.
_expired: WeakValueDictionary[int, TcpSocket] = WeakValueDictionary()
_expired_files = itertools.count(_FIRST_FD - 1, -1)


class End(Protocol):
    """One end of a simulated connection. See sim/connections.py."""

    receiver: Any

    @property
    def peer(self) -> End: ...
    @property
    def unread(self) -> int: ...
    def send(self, data: bytes) -> None: ...
    def finish(self) -> None: ...
    def close(self) -> None: ...
    def abort(self) -> None: ...
    def read(self, size: int) -> None: ...


class Connections(Protocol):
    """The simulation's connections. See sim/connections.py."""

    def connect(self, src: str, dst: str, port: int, on_open: Callable[[int], None]) -> End: ...
    def listen(self, name: str, port: int, accept: Callable[[End], None]) -> None: ...
    def stop_listening(self, name: str, port: int) -> None: ...


class Network:
    """The simulated network, as seen by the program.

    `servers` maps IP addresses to the names of simulated servers. Connections to any other remote host are rejected.
    `rng` decides how much of the received data each read returns. `routes` has the servers' ports that are
    somewhere else, such as on localhost.
    """

    local_ip = _LOCAL  # the source address of outgoing connections

    def __init__(
        self,
        connections: Connections,
        servers: Mapping[str, str],
        rng: Random,
        routes: Mapping[Address, str] | None = None,
    ) -> None:
        self.connections = connections
        self.rng = rng
        self.open: WeakValueDictionary[int, TcpSocket] = WeakValueDictionary(_expired)  # keyed by file descriptor
        self._servers = servers
        self._routes = {} if routes is None else routes
        self._port = _FIRST_PORT
        self._file = _FIRST_FD

    def close(self) -> None:
        """Reset the sockets that are still open, so that their owners reconnect if they're used after this run."""
        for file, sock in list(self.open.items()):
            if file not in _expired:
                sock.expire()

    def new_socket(self) -> TcpSocket:
        self._file += 1
        sock = self.open[self._file] = self._allocate()
        sock.begin(self, self._file)
        return sock

    def _allocate(self) -> TcpSocket:
        return TcpSocket.__new__(TcpSocket)

    def resolve(self, host: str | bytes | None) -> str:
        """Return a host's IP address, or raise OutsideSimulation if the host isn't part of the simulation."""
        name = host.decode() if isinstance(host, bytes) else host
        if name in _LOCAL_NAMES:
            return _LOCAL
        if name in self._servers or any(name == host for host, _ in self._routes):
            return str(name)
        raise outside_simulation(
            f"{name} is outside the simulation: a program in virtual time can only reach the simulated servers "
            f"({', '.join(self._servers)}) and its own servers on localhost"
        )

    def name(self, address: Address) -> str:
        """Return the name of the host that has this address."""
        return self._routes.get(address) or self._servers.get(address[0], CLIENT)

    def getaddrinfo(self, host: str | bytes | None, port: str | int | None, *_: Any, **__: Any) -> list[Any]:
        """Resolve an address, like `socket.getaddrinfo`."""
        return [(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_TCP, "", (self.resolve(host), int(port or 0)))]

    def free_port(self) -> int:
        self._port += 1
        return self._port


class TcpSocket(SocketWithoutFile):
    """A simulated TCP socket. Its file descriptor is fake, and only identifies it to asyncio, `select`, and `poll`."""

    family = socket.AF_INET
    type = socket.SOCK_STREAM
    proto = socket.IPPROTO_TCP

    def __init__(self, *_: object, **__: object) -> None:
        """Do nothing, because `Network.new_socket` has already initialized the socket."""

    def __hash__(self) -> int:
        """Hash by descriptor instead of by address, so that set order is the same in every run."""
        return self._file

    def begin(self, network: Network, file: int) -> None:
        self.mark_open()
        self.watchers: list[Callable[[int], None]] = []  # called with the descriptor when the socket may be ready
        self._network = network
        self._file = file
        self._timeout = socket.getdefaulttimeout()
        self._address: Address = ("0.0.0.0", 0)
        self._peer: Address | None = None
        self._end: End | None = None
        self._is_connecting = False
        self._is_listening = False
        self._accepted: deque[TcpSocket] = deque()
        self._arrived: deque[bytes] = deque()
        self._has_ended = False  # The peer has finished sending.
        self._is_shut = False  # This end has finished sending.
        self._error = 0

    # Socket API used by the program

    def fileno(self) -> int:
        return self._file

    def gettimeout(self) -> float | None:
        return self._timeout

    timeout = property(gettimeout)

    def settimeout(self, value: float | None) -> None:
        self._timeout = value

    def setblocking(self, flag: bool) -> None:
        self._timeout = None if flag else 0.0

    def getblocking(self) -> bool:
        return self._timeout != 0

    def setsockopt(self, *_: Any) -> None:
        """Do nothing, because socket options have no effect in virtual time."""

    def getsockopt(self, level: int, option: int, *_: Any) -> Any:
        if (level, option) == (socket.SOL_SOCKET, socket.SO_ERROR):
            return self._take_error()
        return self.type if (level, option) == (socket.SOL_SOCKET, socket.SO_TYPE) else 0

    def getsockname(self) -> Address:
        return self._address

    def getpeername(self) -> Address:
        if self._peer is None or self._is_connecting:
            raise _os_error(errno.ENOTCONN)
        return self._peer

    def bind(self, address: Any) -> None:
        host = self._network.resolve(address[0])
        port = address[1] or self._network.free_port()
        self._open_port(host, port)  # This fails if the port is in use.
        self._network.connections.stop_listening(self._network.name((host, port)), port)
        self._address = host, port

    def listen(self, _: int = 0) -> None:
        if not self._is_listening:
            self._open_port(*self._address)
            self._is_listening = True

    def _open_port(self, host: str, port: int) -> None:
        self._network.connections.listen(self._network.name((host, port)), port, self._queue_connection)

    def accept(self) -> tuple[socket.socket, Address]:
        if self._file in _expired:
            raise outside_simulation("this server's socket belongs to an earlier run: start the server inside the test")
        self._wait(lambda: bool(self._accepted))
        accepted = self._accepted.popleft()
        return accepted, accepted.getpeername()

    def connect(self, address: Any) -> None:
        # Programs that don't use `select` call `connect` again to check on its progress.
        if self._end is not None or self._error:
            raise _os_error(self._take_error() or (errno.EALREADY if self._is_connecting else errno.EISCONN))
        self._peer = self._network.resolve(address[0]), address[1]
        self._address = self._network.local_ip, self._network.free_port()
        self._is_connecting = True
        host = self._network.name(self._peer)
        self._end = self._network.connections.connect(CLIENT, host, self._peer[1], self._on_connected)
        self._end.receiver = self
        self._wait(lambda: not self._is_connecting, errno.EINPROGRESS)
        if error := self._take_error():
            raise _os_error(error)

    def connect_ex(self, address: Any) -> int:
        try:
            self.connect(address)
        except OSError as error:
            return error.errno or errno.EAGAIN
        return 0

    def recv(self, size: int, flags: int = 0) -> bytes:
        if flags:
            raise outside_simulation("recv flags aren't supported in virtual time")
        if not self._arrived or self._file < 0:
            self._wait(lambda: self.is_readable)
        if not self._arrived:
            if error := self._take_error():
                raise _os_error(error)
            return b""
        data = self._take_chunk(size)
        self._connected().read(len(data))
        return data

    def _take_chunk(self, size: int) -> bytes:
        """Return some of the buffered data.

        A read usually returns everything that has arrived, but programs must not rely on that.
        """
        rng = self._network.rng
        count = len(self._arrived)
        if count > 1 and rng.random() < 0.25:  # The remaining chunks arrive a moment later.
            count = rng.randrange(1, count)
        data = self._arrived.popleft() if count == 1 else b"".join([self._arrived.popleft() for _ in range(count)])
        if len(data) > 1 and rng.random() < (0.25 if len(data) > _SEGMENT else 0.05):
            size = min(size, rng.randrange(1, len(data)))
        if len(data) > size:
            self._arrived.appendleft(data[size:])
        return data[:size]

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        view = memoryview(buffer).cast("B")
        data = self.recv(nbytes or len(view), flags)
        view[: len(data)] = data
        return len(data)

    def send(self, data: Any, _: int = 0) -> int:
        if self._file in _expired:
            raise _os_error(errno.EPIPE)
        end = self._connected()
        if end.unread >= _BUFFER:
            self._wait(lambda: self.is_writable)
        if self._error or self._is_shut:
            raise _os_error(self._take_error() or errno.EPIPE)
        sent = bytes(memoryview(data).cast("B")[: _BUFFER - end.unread])
        end.send(sent)
        return len(sent)

    def sendall(self, data: Any, flags: int = 0) -> None:
        remaining = memoryview(data).cast("B")
        while remaining:
            remaining = remaining[self.send(remaining, flags) :]

    def sendmsg(self, buffers: Iterable[Any], *_: Any) -> int:
        return self.send(b"".join(buffers))

    def shutdown(self, how: int) -> None:
        end = self._connected()
        if how != socket.SHUT_WR:
            self.receive_end()  # This wakes any thread that's blocked in `recv`.
        if how != socket.SHUT_RD:
            self._is_shut = True
            end.finish()

    def detach(self) -> NoReturn:
        raise outside_simulation("TLS isn't simulated for blocking sockets: use asyncio or an http:// URL instead")

    def release(self) -> None:
        """Release the socket, once it and all of its `makefile` objects are closed."""
        file, self._file = self._file, -1
        self._network.open.pop(file, None)
        _expired.pop(file, None)
        self.disconnect()

    def disconnect(self) -> None:
        """Close the socket's port or connection, but keep its file descriptor."""
        if self._is_listening:
            self._is_listening = False
            self._network.connections.stop_listening(self._network.name(self._address), self._address[1])
        for sock in self._accepted:
            sock.close()
        self._accepted.clear()
        if self._end is None:
            return
        if self._arrived or self._is_connecting:
            self._end.abort()
        else:
            self._end.close()

    def expire(self) -> None:
        """Detach the socket from its run, which has ended. From now on, it acts like a connection that was reset."""
        self._file = next(_expired_files)
        _expired[self._file] = self
        self._end = None
        self._is_connecting = self._is_listening = False
        self._arrived.clear()
        self.watchers.clear()
        self.lose(errno.ECONNRESET)

    def __del__(self) -> None:
        if self._file >= 0:
            self.release()

    def _connected(self) -> End:
        if self._file < 0:
            raise _os_error(errno.EBADF)
        if self._end is None or self._is_connecting:
            raise _os_error(errno.ENOTCONN)
        return self._end

    def _take_error(self) -> int:
        error, self._error = self._error, 0
        return error

    def _wait(self, ready: Callable[[], bool], error: int = errno.EAGAIN) -> None:
        """Wait until `ready()` returns true or the socket times out."""
        if self._file < 0:
            raise _os_error(errno.EBADF)
        if ready():
            return
        if self._timeout == 0:
            raise _os_error(error)
        if not wait(ready, self._timeout):
            raise TimeoutError("timed out")

    # Used by selectors

    @property
    def has_error(self) -> bool:
        return bool(self._error)

    @property
    def is_readable(self) -> bool:
        return bool(self._arrived or self._has_ended or self._error or self._accepted)

    @property
    def is_writable(self) -> bool:
        if self._error or self._is_shut:
            return True
        return self._end is not None and not self._is_connecting and self._end.unread < _BUFFER

    def _notify_watchers(self) -> None:
        for watcher in self.watchers:
            watcher(self._file)

    # Callbacks from the simulated connection

    def _queue_connection(self, end: End) -> None:
        accepted = self._network.new_socket()
        accepted._end = end
        accepted._address = self._address
        accepted._peer = end.peer.receiver.getsockname()
        end.receiver = accepted
        self._accepted.append(accepted)
        self._notify_watchers()

    def _on_connected(self, error: int) -> None:
        self._is_connecting = False
        if error:
            self._error = error
            self._end = None
            self._peer = None
        self._notify_watchers()

    def receive(self, data: bytes) -> None:
        self._arrived.append(data)
        self._notify_watchers()

    def receive_end(self) -> None:
        self._has_ended = True
        self._notify_watchers()

    def lose(self, error: int) -> None:
        self._error = error
        self._has_ended = self._is_shut = True
        self._notify_watchers()

    def sent(self) -> None:
        self._notify_watchers()


def _os_error(number: int) -> OSError:
    return OSError(number, os.strerror(number))
