"""Checks TCP ports without sending any data."""

import errno
import socket
from typing import Final

from raftsim.network.addresses import endpoint
from raftsim.products.observation import Reachability

_TIMEOUT_S: Final = 2.0
_ACCEPT_TIMEOUT_S: Final = 0.5  # the kernel accepts connections, so a busy process doesn't delay this
_LOCAL_ERRORS: Final = (errno.EMFILE, errno.ENFILE, errno.ENOBUFS, errno.ENOMEM)


def probe_port(address: str) -> Reachability:
    """Check whether a process is working behind a Raft port.

    A server closes a connection that ends without data, and logs no error. If the server is paused, the kernel accepts
    the connection but never closes it.
    """
    try:
        connection = socket.create_connection(endpoint(address), _TIMEOUT_S)
    except (OSError, ValueError) as error:
        return classify_failure(error)
    with connection:
        try:
            connection.shutdown(socket.SHUT_WR)
            connection.recv(1)
        except TimeoutError:
            return Reachability.SILENT
        except OSError:  # a reset is also a response
            return Reachability.OK
    return Reachability.OK


def classify_timeout(host: str, port: int) -> Reachability:
    """Find out whether a request timed out before or after the kernel accepted its connection."""
    try:
        socket.create_connection((host, port), _ACCEPT_TIMEOUT_S).close()
    except (OSError, ValueError) as error:
        return classify_failure(error)
    return Reachability.SILENT


def classify_failure(error: BaseException | None) -> Reachability:
    """Return what a failed connection shows about the server."""
    if isinstance(error, ConnectionRefusedError):
        return Reachability.REFUSED
    is_local = isinstance(error, OSError) and error.errno in _LOCAL_ERRORS
    return Reachability.UNKNOWN if is_local else Reachability.UNREACHABLE
