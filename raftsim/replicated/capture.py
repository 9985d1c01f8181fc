"""Copies a mutable state for a snapshot, in slices, before the next command changes it."""

from __future__ import annotations

from collections.abc import Iterator
from threading import Lock
from typing import Final, SupportsBytes

from raftsim.machine.user_errors import USER_ERRORS
from raftsim.replicated.snapshot_format import copy_state

_WAIT_S: Final = 0.005


class Capture:
    """A snapshot in progress. Both the server and the threads that read it can advance it.

    The state must not change until `is_complete`. Only readers get an exception if it can't be copied.
    """

    def __init__(self, state: object) -> None:
        self.is_complete = False
        self._pending = copy_state(state)
        self._parts: list[list[SupportsBytes]] = []
        self._error: BaseException | None = None
        self._lock = Lock()

    def advance(self) -> None:
        """Copy one part, or wait briefly while another thread does."""
        if not self._lock.acquire(timeout=_WAIT_S):
            return
        try:
            self._parts.append(next(self._pending))
        except StopIteration:
            self.is_complete = True
        except USER_ERRORS as error:
            self._error = error
            self.is_complete = True
        finally:
            self._lock.release()

    def finish(self) -> None:
        while not self.is_complete:
            self.advance()

    def read(self) -> Iterator[bytes]:
        self.finish()
        if self._error is not None:
            raise self._error
        for part in self._parts:
            yield b"".join(map(bytes, part))
