"""Report the agent's state to a service manager using systemd's sd_notify protocol.

The manager specifies a Unix socket in NOTIFY_SOCKET. If that variable isn't set, nothing is sent. Errors are logged and
otherwise ignored.
"""

import logging
import os
import socket
import time
from typing import Final

from raftsim.base import system

READY: Final = "READY=1"
STOPPING: Final = "STOPPING=1"
_logger = logging.getLogger("raftsim.agent")


def reloading() -> str:
    """Return the message that announces a reload, which must be followed by READY.

    The timestamp lets the service manager match the message to its reload request.
    """
    return f"RELOADING=1\nMONOTONIC_USEC={time.monotonic_ns() // 1000}"


def notify(state: str) -> None:
    """Send `state` to the service manager, if there is one."""
    path = os.environ.get("NOTIFY_SOCKET", "")
    if not path:
        return
    address = f"\0{path[1:]}" if path.startswith("@") else path  # an address in the abstract namespace
    try:
        with socket.socket(system.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.settimeout(0)
            sender.sendto(state.encode(), address)
    except OSError as error:
        _logger.warning("can't send %s to the service manager: %s", state.partition("=")[0], error.strerror or error)
