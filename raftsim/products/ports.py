"""Checks TCP ports without sending any data."""

from __future__ import annotations

import socket
from typing import Final

from raftsim.network.addresses import endpoint
from raftsim.products.observation import Reachability

_TIMEOUT_S: Final = 2.0
_ACCEPT_TIMEOUT_S: Final = 0.5  # the kernel accepts connections, so a busy process doesn't delay this


def probe_port(address: str) -> Reachability:
    """Check whether a process is working behind a Raft port.

    A server closes a connection that ends without data, and logs no error. If the server is paused, the kernel accepts
    the connection but never closes it.
    """
    try:
        connection = socket.create_connection(endpoint(address), _TIMEOUT_S)
    except ConnectionRefusedError:
        return Reachability.REFUSED
    except (OSError, ValueError):
        return Reachability.UNREACHABLE
    with connection:
        try:
            connection.shutdown(socket.SHUT_WR)
            connection.recv(1)
        except TimeoutError:
            return Reachability.SILENT
        except OSError:  # a reset is also a response
            return Reachability.OK
    return Reachability.OK


def accepts_connections(host: str, port: int) -> bool:
    try:
        socket.create_connection((host, port), _ACCEPT_TIMEOUT_S).close()
    except (OSError, ValueError):
        return False
    return True
