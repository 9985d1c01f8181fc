"""Keeps this process from connecting to certain servers, even through a client that already has their address."""

import errno
import gc
import socket
import sys
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from functools import cache
from typing import Any

from raftsim.base.loopback import is_localhost

type Address = tuple[str, int]


@contextmanager
def blocked(servers: Collection[Address], message: str) -> Iterator[None]:
    """End the open connections to `servers`, and make new ones raise ConnectionRefusedError with `message`."""
    _end_connections(servers)
    added = [(_canonical(host), port, message) for host, port in servers]
    _blocks().extend(added)
    try:
        yield
    finally:
        for block in added:
            _blocks().remove(block)


def _end_connections(servers: Collection[Address]) -> None:
    """Make pooled clients reconnect. Their sockets stay open, because the clients still own them."""
    for connection in gc.get_objects():
        if issubclass(type(connection), socket.socket):  # `isinstance` would evaluate a lazy proxy.
            with suppress(OSError):
                if any(_is_connected(connection, server) for server in servers):
                    socket.socket.shutdown(connection, socket.SHUT_RDWR)  # An SSLSocket's own method would drop TLS.


def _is_connected(connection: socket.socket, server: Address) -> bool:
    """A lookup can be slow, so the server's name is only resolved if the port matches."""
    match connection.getpeername():
        case (str(peer), int(port), *_) if port == server[1]:
            with suppress(OSError, ValueError):
                return _canonical(peer) in {_canonical(str(found[4][0])) for found in socket.getaddrinfo(*server)}
    return False


def _canonical(host: str) -> str:
    return "localhost" if is_localhost(host) else host.lower().removesuffix(".")


@cache
def _blocks() -> list[tuple[str, int, str]]:
    """Return the host, the port, and the error message of each server that this process can't connect to."""
    blocks: list[tuple[str, int, str]] = []

    def check(host: object, port: object) -> None:
        name = host.decode(errors="replace") if isinstance(host, bytes) else str(host)
        for blocked_host, blocked_port, message in blocks:
            if str(port) == str(blocked_port) and _canonical(name) == blocked_host:
                raise ConnectionRefusedError(errno.ECONNREFUSED, message)

    def reject(event: str, arguments: tuple[Any, ...]) -> None:
        match event, arguments:
            case "socket.connect", (_, (host, port, *_)):
                check(host, port)
            # Only the lookup has the server's name, and other services may share its IP address.
            case "socket.getaddrinfo", (host, port, *_):
                check(host, port)

    sys.addaudithook(reject)  # A hook can't be removed, so it's only added once it's needed.
    return blocks
