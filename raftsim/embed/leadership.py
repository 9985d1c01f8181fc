"""Tells a program when its embedded server gains or loses leadership."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from raftsim.client.channel import CLOSED
from raftsim.client.errors import Refused
from raftsim.raft.output import RoleChanged
from raftsim.raft.roles import LEADER


class LeadershipLost(Exception):
    """The server stopped being the leader during a `leadership` block."""


class Leadership:
    """Follows a server's role. `term` is the term that it's the leader of, or None."""

    def __init__(self) -> None:
        self.term: int | None = None
        self._is_closed = False
        self._changed = asyncio.Event()
        self._blocks: list[asyncio.Timeout] = []

    def role_changed(self, change: RoleChanged) -> None:
        self._set(change.term if change.role == LEADER and not self._is_closed else None)

    def close(self) -> None:
        self._is_closed = True
        self._set(None)

    def _set(self, term: int | None) -> None:
        if term != self.term:
            self.term = term
            while self._blocks:
                self._blocks.pop().reschedule(asyncio.get_running_loop().time())
        self._changed.set()
        self._changed.clear()

    async def gained(self) -> int:
        while self.term is None:
            if self._is_closed:
                raise Refused(CLOSED, "the embedded server has stopped")
            await self._changed.wait()
        return self.term

    async def lost(self) -> None:
        term = self.term
        while term is not None and self.term == term:
            await self._changed.wait()

    @asynccontextmanager
    async def held(self) -> AsyncIterator[int]:
        term = await self.gained()
        block = asyncio.timeout(None)
        try:
            async with block:
                self._blocks.append(block)
                yield term
        except TimeoutError:
            if block.expired():
                raise LeadershipLost(f"this server is no longer the leader of term {term}") from None
            raise
        finally:
            if block in self._blocks:
                self._blocks.remove(block)
