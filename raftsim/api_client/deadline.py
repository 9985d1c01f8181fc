"""An overall deadline for socket operations.

A socket's own timeout applies to each operation, so it never expires while a server trickles bytes.
"""

import socket
import time
from io import RawIOBase
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer


class Deadline:
    """A time limit that spans any number of socket operations."""

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds
        self.restart()

    def restart(self) -> None:
        """Reset the deadline to the full duration. Call this when the server makes progress."""
        self._end = time.monotonic() + self._seconds

    def remaining_s(self) -> float:
        """Return the timeout for the next operation.

        Once the deadline has passed, the timeout is just long enough to read bytes that have already arrived.
        """
        return max(self._end - time.monotonic(), 0.001)


class DeadlineReader(RawIOBase):
    """Reads from a socket, and raises TimeoutError at the deadline. Like `makefile`, it keeps the socket open."""

    def __init__(self, sock: socket.socket, deadline: Deadline) -> None:
        self.at_eof = False
        self._socket = sock
        self._file = sock.makefile("rb", buffering=0)
        self._deadline = deadline

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int | None:
        self._socket.settimeout(self._deadline.remaining_s())
        size = self._file.readinto(buffer)
        self.at_eof = size == 0
        return size

    def close(self) -> None:
        if hasattr(self, "_file"):  # The finalizer also calls this if Ctrl-C interrupted `__init__`.
            self._file.close()
        super().close()
