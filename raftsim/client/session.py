"""The client side of a session (dissertation 6.3). Commands are numbered so that the cluster can detect duplicates."""

import asyncio
from collections import deque
from typing import Final

from raftsim.machine.session_table import Limits

# Size of the window that must contain all sequence numbers in use. The limit exists because a full session discards the
# result with the lowest sequence number.
WINDOW: Final = Limits().results


class ClientSession:
    """Hands out sequence numbers in request order. `id` is assigned by the cluster, and is valid only in `history_id`.

    A number stays in use until it's passed to `done`. Callers only have to wait when the window is full.
    """

    def __init__(self, id: int, history_id: str) -> None:
        self.id = id
        self.history_id = history_id
        self._last = 0
        self._in_use: dict[int, None] = {}  # in ascending order
        self._waiting: deque[asyncio.Future[int]] = deque()

    async def number(self) -> int:
        """Return the next sequence number, waiting until it fits in the window."""
        if not self._full:
            return self._take()
        waiter: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        self._waiting.append(waiter)
        try:
            return await waiter
        except asyncio.CancelledError:
            if waiter.done() and not waiter.cancelled():
                self.done(waiter.result())  # the caller was canceled just after it got its number
            raise

    def done(self, number: int) -> None:
        """Release a number, and hand out any numbers that now fit in the window."""
        del self._in_use[number]
        while self._waiting and not self._full:
            waiter = self._waiting.popleft()
            if not waiter.cancelled():
                waiter.set_result(self._take())

    @property
    def _full(self) -> bool:
        return bool(self._in_use) and self._last + 1 - next(iter(self._in_use)) >= WINDOW

    def _take(self) -> int:
        self._last += 1
        self._in_use[self._last] = None
        return self._last
