"""Find free TCP ports and reserve them until a server listens on them."""

import random
import socket

_CANDIDATES = range(20_000, 32_000)  # below the kernel's ephemeral port range
_ATTEMPTS = 200


def free_ports(host: str, count: int) -> list[int]:
    """Return `count` distinct free ports, each reserved with `reserve`.

    The ports are below the kernel's ephemeral range. Otherwise, an outgoing connection could take a stopped server's
    port, even a connection from a peer that's dialing that server. Raises OSError if `host` isn't a local address or
    there aren't enough free ports.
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
    """Return whether a port is free, and if so, reserve it for about a minute. A server can still listen on it.

    This works by connecting to the port and closing the connection, which leaves the port in TIME_WAIT for a minute.
    During that time, only sockets with SO_REUSEADDR can bind to it. Servers set that option before binding, but this
    function doesn't. Raises OSError if `host` can't be resolved.
    """
    with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET) as listener:
        try:
            listener.bind((host, port))
            # The accepted connection inherits this option.
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            listener.listen()
        except socket.gaierror:
            raise
        except OSError:
            return False
        with socket.create_connection(listener.getsockname()[:2]) as client:
            listener.accept()[0].close()  # the side that closes first enters TIME_WAIT
            client.recv(1)
    return True
