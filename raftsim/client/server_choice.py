"""Chooses which server a client talks to, and fails over if that server goes down or loses contact with the leader."""

import asyncio
from collections.abc import Iterable
from dataclasses import replace
from random import Random
from typing import Final

from raftsim.client.server_connection import Link, LinkLost, is_blocking
from raftsim.client.session import ClientSession
from raftsim.client.settings import ClientSettings
from raftsim.machine import sessions
from raftsim.network.addresses import endpoint, is_address
from raftsim.network.dialer import Dialer
from raftsim.network.resolver import Lookup, Resolver, system_lookup
from raftsim.network.tls.connections import ClientTls
from raftsim.network.wire.client_protocol import ClientRequest
from raftsim.raft.errors import ProtocolViolation
from raftsim.server import requests
from raftsim.server.requests import OK, REFUSED, UNKNOWN, Command, Outcome, Query

# These reasons mean that the server can't serve requests right now, although another server might.
_SERVER_FAILURES: Final = frozenset(
    {
        requests.NO_LEADER,
        requests.UNREACHABLE,
        requests.NOT_READY,
        requests.TIMED_OUT,
        requests.STOPPED,
        requests.NOT_CAUGHT_UP,
    }
)

# The probe is a cheap linearizable read. A state machine without sessions rejects it as invalid, but a rejection also
# shows that the server is healthy, because a server runs a query only after it has caught up with the leader.
PROBE: Final = Query(("session", 0))

# Another history may have issued the same session ID to another client, so the client refuses on the server's behalf.
_FOREIGN_SESSION: Final = Outcome(OK, {"outcome": sessions.REFUSED, "reason": sessions.UNKNOWN_SESSION})


class NoServer(Exception):
    """No server accepted the connection. The message gives the reason for each address."""


class Connections:
    """Sends requests to the first server that accepts the client, then to the leader once a server reports its address.

    `addresses` lists the servers' RPC addresses as `host:port`. Raises ValueError if an address is invalid.
    """

    def __init__(
        self,
        addresses: Iterable[str],
        cluster_id: str,
        settings: ClientSettings,
        rng: Random,
        tls: ClientTls | None,
        lookup: Lookup | None,
    ) -> None:
        self._addresses = list(dict.fromkeys(addresses))
        if not 0 < len(self._addresses) <= settings.max_addresses:
            raise ValueError(f"a client needs 1 to {settings.max_addresses} addresses, got {len(self._addresses)}")
        for address in self._addresses:
            endpoint(address)
        rng.shuffle(self._addresses)  # Randomize the first server, so that clients don't all connect to the same one.
        self._cluster_id = cluster_id
        self._settings = settings
        self._tls = tls
        # While one server's lookup is slow, the client tries the others. A later attempt uses the lookup's result.
        self._dialer = Dialer(Resolver(lookup or system_lookup, wait_s=settings.connect_timeout_s, quiet=True))
        self._link: Link | None = None
        # All open links: `_link`, plus retired links that are still waiting for responses.
        self._links: list[Link] = []
        self._dialing: asyncio.Task[Link | str] | None = None
        self._following: asyncio.Task[None] | None = None
        self._probing: asyncio.Task[None] | None = None

    @property
    def current(self) -> Link | None:
        """The current link, or None if it's down."""
        return self._link if self._link is not None and self._link.up else None

    async def send(self, request: ClientRequest, within_history: str | None) -> tuple[Outcome, str]:
        """Send a request once, connecting first if necessary, and return its outcome and the server's history ID.

        Sessions and indexes only have a meaning within one history. A server of a history other than `within_history`
        therefore never gets a command, and gets a query as a linearizable read that doesn't wait for an index.
        """
        try:
            link = self.current or await self._connect()
        except NoServer as error:
            return Outcome(REFUSED, reason=requests.UNREACHABLE, detail=str(error)), ""
        if not link.up:
            return Outcome(REFUSED, reason=requests.UNREACHABLE, detail=link.address), link.history_id
        if within_history not in (None, link.history_id):
            if not isinstance(request, Query):
                return _FOREIGN_SESSION, link.history_id
            request = replace(request, stale=False, after=None, wait_s=0.0)
        if is_blocking(request) and not _is_running(self._probing):
            self._probing = asyncio.create_task(self._probe_while_blocked())
        return await self._call(link, request), link.history_id

    async def close_session(self, session: ClientSession) -> None:
        """Close `session` if the client is connected to a server of its history."""
        link = self.current
        if link is not None and link.history_id == session.history_id:
            closing = link.call(Command(sessions.close_command(session.id)), self._settings.answer_timeout_s)
            await asyncio.wait([closing], timeout=self._settings.connect_timeout_s)

    async def close(self) -> None:
        """Stop all background tasks and close all connections."""
        tasks = [task for task in (self._dialing, self._following, self._probing) if task is not None]
        links = list(self._links)
        for task in tasks:
            task.cancel()
        for link in links:
            link.abort()
        if tasks:
            await asyncio.wait(tasks)
        await self._dialer.resolver.close()
        for link in links:
            await link.wait_closed()

    async def _call(self, link: Link, request: ClientRequest) -> Outcome:
        """Send a request on `link`, and use the outcome to choose the server for later requests."""
        wait_s = request.wait_s if isinstance(request, Query) else 0.0
        try:
            response = await link.call(request, self._settings.answer_timeout_s + wait_s)
        except LinkLost:
            # A server with a stalled disk would accept a new connection but still not respond, so switch servers.
            self._leave(link)
            return Outcome(UNKNOWN if isinstance(request, Command) else REFUSED, reason=requests.LINK_LOST)
        if response.leader_address:
            self._follow(response.leader_address)
        elif response.outcome.reason in _SERVER_FAILURES:
            self._leave(link)
        return response.outcome

    async def _probe_while_blocked(self) -> None:
        """Probe the current server for as long as it has pending blocking queries.

        From the client's side, a paused or isolated server looks the same as one that has no changes to report. The
        probe tells them apart. If it fails, `_call` abandons the server, and the callers resend their blocking queries
        to the next one.
        """
        while True:
            await asyncio.sleep(self._settings.probe_interval_s)
            link = self.current
            if link is None or not link.has_blocking_queries:
                return
            await self._call(link, PROBE)

    async def _connect(self) -> Link:
        """Return a link to the first server that accepts this client. Raises NoServer.

        Concurrent callers share a single pass over the addresses, so they don't have to wait out each other's timeouts.
        """
        if self._dialing is None or self._dialing.done():
            self._dialing = asyncio.create_task(self._dial())
        dialing = self._dialing
        # Unlike a plain await, this doesn't cancel the shared task when one caller is canceled.
        await asyncio.wait([dialing])
        result = "the client was closed" if dialing.cancelled() else dialing.result()
        if isinstance(result, str):
            raise NoServer(result)
        return result

    async def _dial(self) -> Link | str:
        """Try each address once. Return the new link, or a message that explains why each attempt failed."""
        reasons = []
        for address in list(self._addresses):
            try:
                return self.current or await self._open(address)
            except (OSError, ProtocolViolation) as error:  # includes TimeoutError, whose message is empty
                reasons.append(f"{address}: {str(error) or 'no response'}")
                self._put_last(address)
        return "; ".join(reasons)

    def _leave(self, link: Link) -> None:
        """Stop using `link`, so that later requests go to another server if there is one."""
        if link is self._link:
            self._link = None
            link.retire()
            self._put_last(link.address)

    def _follow(self, leader_address: str) -> None:
        """Connect to the leader in the background, and use that link from then on."""
        at_leader = self._link is not None and self._link.address == leader_address
        if not at_leader and not _is_running(self._following):
            self._following = asyncio.create_task(self._go_to(leader_address))

    async def _go_to(self, address: str) -> None:
        try:
            await self._open(address)
        except OSError, ValueError, ProtocolViolation:
            # Wait before trying again. In the meantime, the current server forwards requests to the leader.
            await asyncio.sleep(self._settings.follow_pause_s)

    async def _open(self, address: str) -> Link:
        link = await Link.open(address, self._cluster_id, self._settings, self._tls, self._dialer)
        if self._link is not None:
            self._link.retire()
        self._links = [other for other in self._links if not other.gone] + [link]
        self._link = link
        self._remember(address)
        self._remember(link.leader_address)  # a read-only client has no other way to learn this address
        return link

    def _remember(self, address: str) -> None:
        """Add a failover address, unless it's empty or invalid."""
        has_space = len(self._addresses) < self._settings.max_addresses
        if has_space and address not in self._addresses and is_address(address):
            self._addresses.append(address)

    def _put_last(self, address: str) -> None:
        """Make the next connection attempt start with the other addresses."""
        self._addresses.sort(key=lambda other: other == address)


def _is_running(task: asyncio.Task[None] | None) -> bool:
    return task is not None and not task.done()
