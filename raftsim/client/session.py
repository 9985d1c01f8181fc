"""The client's side of a session (dissertation 6.3). It numbers commands so that the cluster recognizes duplicates."""

from __future__ import annotations

import asyncio
from collections import deque
from typing import Final

from raftsim.machine.session_table import Limits

# A full session forgets the result of its lowest number. So all numbers in use lie within a window of this size.
WINDOW: Final = Limits().results


class ClientSession:
    """Hands out sequence numbers in request order. `id` comes from the cluster.

    A number is in use until `done` is called. Callers wait only while the window is full.
    """

    def __init__(self, id: int) -> None:
        self.id = id
        self._last = 0
        self._in_use: dict[int, None] = {}  # in ascending order
        self._waiting: deque[asyncio.Future[int]] = deque()

    async def number(self) -> int:
        """Return the next sequence number, waiting until it fits into the window."""
        if not self._full:
            return self._take()
        turn: asyncio.Future[int] = asyncio.get_running_loop().create_future()
        self._waiting.append(turn)
        try:
            return await turn
        except asyncio.CancelledError:
            if turn.done() and not turn.cancelled():
                self.done(turn.result())  # the caller was canceled just after it got its number
            raise

    def done(self, number: int) -> None:
        """Release a number, and hand out the numbers that now fit into the window."""
        del self._in_use[number]
        while self._waiting and not self._full:
            turn = self._waiting.popleft()
            if not turn.cancelled():
                turn.set_result(self._take())

    @property
    def _full(self) -> bool:
        return bool(self._in_use) and self._last + 1 - next(iter(self._in_use)) >= WINDOW

    def _take(self) -> int:
        self._last += 1
        self._in_use[self._last] = None
        return self._last
