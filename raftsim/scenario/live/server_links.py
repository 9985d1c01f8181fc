"""Send single requests to specific servers over the client protocol, on a real or simulated event loop."""

import asyncio
from collections.abc import Callable
from typing import Final

from raftsim.client.server_connection import Link, LinkLost
from raftsim.client.settings import ClientSettings
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.requests import LINK_LOST, REFUSED, UNKNOWN, UNREACHABLE, Command, Outcome, Query

# This is longer than the server's own timeout, so that the server times out first and reports the outcome.
SETTINGS: Final = ClientSettings(answer_timeout_s=40.0)


class RequestTicket:
    """Implements `Ticket`. `done` receives the outcome first."""

    def __init__(self, done: Callable[[Outcome], None]) -> None:
        self.outcome: Outcome | None = None
        self._done = done

    def end(self, outcome: Outcome) -> None:
        self._done(outcome)
        self.outcome = outcome


class ServerLinks:
    """The connections that all of a scenario's clients share. Servers with ACLs require `owner_token`."""

    def __init__(self, owner_token: str = "") -> None:
        self._owner_token = owner_token
        self._links: dict[tuple[str, type[Command | Query]], asyncio.Task[Link]] = {}

    async def send(self, address: str, request: Command | Query) -> Outcome:
        """Send a request without retries, and return its outcome."""
        try:
            link = await self._link(address, type(request))
        except OSError, TimeoutError, ProtocolViolation:
            return Outcome(REFUSED, reason=UNREACHABLE)
        if not link.up:  # It closed right after the handshake.
            return Outcome(REFUSED, reason=UNREACHABLE)
        try:
            return (await link.call(request, SETTINGS.answer_timeout_s)).outcome
        except LinkLost:
            return Outcome(UNKNOWN, reason=LINK_LOST)

    async def close(self) -> None:
        for task in self._links.values():
            task.cancel()
        for link in await asyncio.gather(*self._links.values(), return_exceptions=True):
            if isinstance(link, Link):
                link.abort()
                await link.wait_closed()

    async def _link(self, address: str, kind: type[Command | Query]) -> Link:
        """Return the shared connection to a server. Raises the same exceptions as `Link.open`.

        Commands and queries use separate connections, because a server stops reading from a connection that has too
        many pending requests, and clients can send thousands of queries.
        """
        task = self._links.get((address, kind))
        if task is None or (task.done() and (task.cancelled() or task.exception() or not task.result().up)):
            opening = Link.open(address, "", SETTINGS, None, owner_token=self._owner_token)
            task = self._links[address, kind] = asyncio.create_task(opening)
        return await asyncio.shield(task)
