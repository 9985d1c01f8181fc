"""Finds free TCP ports and reserves them until a server listens on them."""

from __future__ import annotations

import random
import socket

_CANDIDATES = range(20_000, 32_000)  # below the ports the kernel gives to outgoing connections
_ATTEMPTS = 200


def free_ports(host: str, count: int) -> list[int]:
    """`count` different free ports, each reserved by `reserve`.

    They are below the range from which the kernel takes ports for outgoing connections. Otherwise the port of a stopped
    server could be taken meanwhile, even by a peer that dials it. Raises OSError when `host` is not an address of this
    machine or no port is found.
    """
    ports: list[int] = []
    for port in random.SystemRandom().sample(_CANDIDATES, _ATTEMPTS):
        if len(ports) == count:
            break
        if reserve(host, port):
            ports.append(port)
    if len(ports) < count:
        raise OSError(f"no free port found on {host}")
    return ports


def reserve(host: str, port: int) -> bool:
    """Whether a port is free. If so, it stays reserved for about a minute, in which a server can still listen on it.

    The function makes a connection through the port and closes it. The kernel keeps the port in TIME_WAIT for a minute,
    and only sockets with SO_REUSEADDR can bind it then: servers set that option, this function does not. Raises OSError
    when `host` cannot be resolved.
    """
    with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as listener:
        try:
            listener.bind((host, port))
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # the accepted connection inherits it
            listener.listen()
        except socket.gaierror:
            raise
        except OSError:
            return False
        with socket.create_connection(listener.getsockname()[:2]) as client:
            listener.accept()[0].close()  # the side that closes first gets TIME_WAIT
            client.recv(1)
    return True
