"""Tells a program when its embedded server gains or loses leadership."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from raftsim.client.channel import CLOSED
from raftsim.client.errors import Refused
from raftsim.raft.output import RoleChanged
from raftsim.raft.roles import LEADER


class LeadershipLost(Exception):
    """The server stopped being the leader during a `leadership` block."""


class Leadership:
    """Follows a server's role. `term` is the term that it's the leader of, or None.

    Leadership is gained with a fencing token, and ends if that token changes.
    """

    def __init__(self) -> None:
        self.term: int | None = None
        self._read_token: Callable[[], int | None] = lambda: None
        self._token: int | None = None
        self._is_refresh_due = False
        self._is_closed = False
        self._changed = asyncio.Event()
        self._blocks: list[asyncio.Timeout] = []

    def follow(self, read_token: Callable[[], int | None]) -> None:
        """Set the function that returns `NodeView.leader_token`, once the server exists."""
        self._read_token = read_token
        self._refresh()

    def role_changed(self, change: RoleChanged) -> None:
        self.term = change.term if change.role == LEADER and not self._is_closed else None
        self._refresh()

    def applying(self, _: object) -> None:
        """Check the token once the entry has been applied, because a restore can change it within a term."""
        if self.term is not None and not self._is_refresh_due:
            self._is_refresh_due = True
            asyncio.get_running_loop().call_soon(self._refresh)

    def close(self) -> None:
        self._is_closed = True
        self.term = None
        self._refresh()

    def _refresh(self) -> None:
        self._is_refresh_due = False
        token = None if self.term is None else self._read_token()
        if token != self._token:
            self._token = token
            while self._blocks:
                self._blocks.pop().reschedule(asyncio.get_running_loop().time())
        self._changed.set()
        self._changed.clear()

    async def gained(self) -> int:
        while self._token is None:
            if self._is_closed:
                raise Refused(CLOSED, "the embedded server has stopped")
            await self._changed.wait()
        return self._token

    async def lost(self) -> None:
        term, token = self.term, self._token
        while term is not None and self.term == term and token in (None, self._token):
            await self._changed.wait()

    @asynccontextmanager
    async def held(self) -> AsyncIterator[int]:
        token = await self.gained()
        term = self.term
        block = asyncio.timeout(None)
        try:
            async with block:
                self._blocks.append(block)
                yield token
        except TimeoutError:
            if block.expired():
                raise LeadershipLost(f"this server is no longer the leader of term {term}") from None
            raise
        finally:
            if block in self._blocks:
                self._blocks.remove(block)
