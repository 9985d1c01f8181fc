"""Set the TCP options that only some systems have."""

import asyncio
import socket
from collections.abc import Mapping


def set_tcp_options(sock: socket.socket, values: Mapping[str, int]) -> None:
    """Set options by their names in the `socket` module, skipping any that the system lacks. Raises OSError.

    A simulated event loop supplies its own constants, so that a simulation doesn't depend on the real system.
    """
    constants = getattr(asyncio.get_running_loop(), "tcp_options", socket)
    for name, value in values.items():
        if hasattr(constants, name):
            sock.setsockopt(socket.IPPROTO_TCP, getattr(constants, name), value)
