"""Detects two processes running as the same server, such as when a data directory has been copied.

Each process has a random process ID. If a peer shows up with a different ID than before, it was either restarted,
moved, or duplicated. The previous connection can't settle the question, because it may look alive long after a crash.
Instead, this server queries the previous process at its address. If that process responds, the new one is rejected. If
it has exited, nothing responds with that server ID.
"""

import asyncio
from collections.abc import Callable, Coroutine
from dataclasses import dataclass
from typing import Any, Final

from raftsim.network.dialer import Dialer
from raftsim.network.discovery_request import request_discovery
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.wire.cluster_key import ClusterKey
from raftsim.network.wire.discovery_messages import DiscoveryRequest
from raftsim.network.wire.handshake import Hello
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.discovery_view import LEADERLESS, DiscoveryView
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.roster import MAX_SEEN

ANSWER_S: Final = 2.0  # How long to wait for the previous process to respond before assuming that it has exited.


@dataclass(frozen=True, slots=True)
class _Claim:
    process: str
    address: str


class IdentityClaims:
    """Tracks the last known process for each server ID."""

    def __init__(self, own_hello: Hello, tls: TlsPorts | None, key: ClusterKey, dialer: Dialer) -> None:
        own_view = DiscoveryView(
            own_hello.info,
            own_hello.cluster_id,
            process=own_hello.process,
            history=own_hello.history,
            stage=LEADERLESS,  # an empty server at the old address must query this one before it joins
        )
        self._request = DiscoveryRequest(own_view, indirect=True)
        self._tls = tls
        self._key = key
        self._dialer = dialer
        self._claims: dict[str, _Claim] = {}  # keyed by server ID
        self._tasks: set[asyncio.Task[None]] = set()

    def check(self, info: PeerInfo, process: str, on_result: Callable[[str], None]) -> None:
        """Call `on_result` with "" if this is the server's only process, or otherwise with the reason to reject it.

        `process` is "" if the peer runs a release that doesn't send it, in which case the check is skipped.
        """
        claim = _Claim(process, info.address)
        if not process or self._holder(info.id, claim) == claim:
            on_result("")
            return
        self._run(self._settle(info, claim, on_result))

    def check_address(self, info: PeerInfo, process: str, on_result: Callable[[str], None]) -> None:
        """Like `check`, but also reject a process that doesn't respond at the address that it advertises."""

        async def query() -> None:
            if await self._is_alive(info.id, _Claim(process, info.address)):
                self.check(info, process, on_result)
            else:
                on_result(f"{info.name} doesn't respond at its advertised address {info.address}. Check advertise.rpc")

        self._run(query())

    def _run(self, check: Coroutine[Any, Any, None]) -> None:
        task = asyncio.get_running_loop().create_task(check)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def abort(self) -> None:
        for task in self._tasks:
            task.cancel()

    async def stop(self) -> None:
        self.abort()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def _settle(self, info: PeerInfo, claim: _Claim, on_result: Callable[[str], None]) -> None:
        while (previous := self._holder(info.id, claim)) != claim:
            if await self._is_alive(info.id, previous):
                locations = f"at {previous.address} and {claim.address}"
                if previous.address == claim.address:
                    locations = f"both at {claim.address}"
                on_result(
                    f"two servers are running as {info.name} ({locations}): one has a copy of the other's data "
                    "directory"
                )
                return
            if self._claims.get(info.id) == previous:
                del self._claims[info.id]
        on_result("")

    def _holder(self, id: str, claim: _Claim) -> _Claim:
        """Return the claim on server `id`, recording `claim` if there isn't one yet."""
        holder = self._claims.setdefault(id, claim)
        if len(self._claims) > MAX_SEEN:
            del self._claims[next(iter(self._claims))]
        return holder

    async def _is_alive(self, id: str, claim: _Claim) -> bool:
        """Return whether the process still responds at its address."""
        try:
            await self._dialer.prepare(claim.address)
            async with asyncio.timeout(ANSWER_S):
                view = (await request_discovery(claim.address, self._request, self._tls, self._key, self._dialer)).view
        except OSError, ProtocolViolation:
            return False
        return (view.info.id, view.process) == (id, claim.process)
