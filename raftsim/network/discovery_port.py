"""The RPC port of a server that doesn't have a cluster yet. It searches for other servers and responds to them.

The protocol is described in `server/discovery.py`.
"""

import asyncio
import logging
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from math import inf
from typing import Final

from raftsim.network import listening
from raftsim.network.acceptor import Acceptor, ListeningPort
from raftsim.network.addresses import has_name
from raftsim.network.connection_warnings import ConnectionWarnings
from raftsim.network.dialer import Dialer
from raftsim.network.discovery_request import addresses_of, request_discovery
from raftsim.network.peer_streams import FrameReader, NoResponse, require_certificate
from raftsim.network.tls import TlsError
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.wire.cluster_key import CLOSED_MESSAGE, NO_KEY, ClusterKey, KeyChallenge, KeyMismatch
from raftsim.network.wire.discovery_messages import (
    Answer,
    DiscoveryRequest,
    decode_discovery_request,
    encode_discovery,
    is_discovery_message,
)
from raftsim.network.wire.foreign_protocols import ForeignProtocol
from raftsim.network.wire.frames import MAX_FIRST_BYTES
from raftsim.network.wire.handshake import read_hello
from raftsim.network.wire.refusal import OldPeer, encode_refusal
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.discovery import Discovery
from raftsim.server.discovery_view import Decision, DiscoveryView
from raftsim.server.regions import Regions, region_conflict

ROUND_S: Final = 1.0  # interval between queries to known servers (updates are sent immediately)
MAX_QUESTIONS: Final = 64  # maximum concurrent incoming requests, beyond which the oldest is dropped
_REQUEST_TIMEOUT_S: Final = 5.0  # time allowed for a whole request and its response
_logger: Final = logging.getLogger("raftsim.rpc")


class DiscoveryPort:
    """Runs cluster discovery.

    `retry_interval_s` is the interval between attempts to reach addresses that haven't responded yet. `on_progress` is
    called with status messages after each attempt. Servers from other regions are reported to `regions`.
    """

    def __init__(
        self,
        discovery: Discovery,
        retry_interval_s: float,
        on_progress: Callable[[str], None],
        tls: TlsPorts | None = None,
        regions: Regions | None = None,
        key: ClusterKey = NO_KEY,
        dialer: Dialer | None = None,
        acceptor: Acceptor | None = None,
    ) -> None:
        self._discovery = discovery
        self._regions = regions
        self._api_url = regions.mine.url if regions else ""
        self._retry_interval_s = retry_interval_s
        self._on_progress = on_progress
        self._tls = tls
        self._key = key
        self._dialer = dialer or Dialer()
        self._acceptor = acceptor or Acceptor()
        self._warnings = ConnectionWarnings(_logger)
        self._next_try = -inf
        self._tries = 0
        self._retry_early = False
        self._waited_for_leader = False
        self._out_of_tries_at = inf
        self._view_changed = asyncio.Event()
        self._decided = asyncio.Event()
        self._answering: dict[asyncio.Task[None], asyncio.StreamWriter] = {}
        self._server: ListeningPort | None = None

    async def listen(self, bind_address: tuple[str, int]) -> None:
        """Start responding to other servers. Raises OSError with a user-facing message."""
        warn = self._warnings.warn
        self._server = await listening.listen(
            self._connect, *bind_address, self._tls, warn, self._api_url, self._acceptor
        )

    async def run(self, max_tries: int) -> Decision | None:
        """Query other servers until discovery reaches a decision, then close the port and return the decision.

        Returns None after `max_tries` attempts plus the discovery's grace period. A `max_tries` of 0 means no limit.
        """
        try:
            while self._discovery.decision is None and not self._should_give_up(max_tries):
                await self._round_until_decided(max_tries)
            return self._discovery.decision
        finally:
            await self.close()

    async def close(self) -> None:
        server, self._server = self._server, None
        if server is None:
            return
        server.close()
        for task, writer in self._answering.items():
            task.cancel()
            writer.transport.abort()
        await asyncio.gather(*self._answering, return_exceptions=True)
        await server.wait_closed()

    def _should_give_up(self, max_tries: int) -> bool:
        if not 0 < max_tries <= self._tries:
            return False
        now = asyncio.get_running_loop().time()
        self._out_of_tries_at = min(self._out_of_tries_at, now)
        return now >= self._out_of_tries_at + self._discovery.grace_s

    async def _round_until_decided(self, max_tries: int) -> None:
        """Run one round of queries, without waiting for slow or paused servers once a decision is reached."""
        round_task = asyncio.create_task(self._round(max_tries))
        decided = asyncio.create_task(self._decided.wait())
        try:
            await asyncio.wait((round_task, decided), return_when=asyncio.FIRST_COMPLETED)
            if round_task.done():
                round_task.result()
        finally:
            round_task.cancel()
            decided.cancel()
            await asyncio.gather(round_task, decided, return_exceptions=True)

    async def _round(self, max_tries: int) -> None:
        discovery = self._discovery
        loop = asyncio.get_running_loop()
        self._view_changed.clear()
        retry_due = loop.time() >= self._next_try
        to_try = discovery.to_try if retry_due or self._retry_early else ()
        self._retry_early = False
        resolved = await asyncio.gather(*map(self._resolve, to_try))
        addresses = sorted(set(discovery.others).union(*resolved))
        await asyncio.gather(*map(self._try_query, addresses))
        self.update(discovery.searched)
        if retry_due:
            self._tries += 1
            self._next_try = loop.time() + self._retry_interval_s
        if discovery.decision is not None:
            return
        has_found_cluster = discovery.waits_for_leader and not self._waited_for_leader
        self._waited_for_leader = discovery.waits_for_leader
        if retry_due or has_found_cluster:
            self._on_progress(discovery.waits_for)
        if not discovery.others and self._should_give_up(max_tries):
            return  # there's no next attempt to wait for
        wait_s = ROUND_S if discovery.others else self._next_try - loop.time()
        with suppress(TimeoutError):
            async with asyncio.timeout(max(wait_s, 0)):
                await self._view_changed.wait()

    async def _resolve(self, address: str) -> list[str]:
        """Resolve a configured address to the addresses that should be queried."""
        try:
            addresses = await addresses_of(address, self._dialer.resolver)
        except (OSError, ValueError) as error:
            self._discovery.unresolved[address] = getattr(error, "strerror", None) or str(error)
            return []
        if has_name(address):
            self._discovery.resolved(address, addresses)
        return addresses

    async def query(self, address: str, *, indirect: bool = False, process: str = "") -> str:
        """Query a server. `indirect` and `process` are as in `DiscoveryRequest`.

        Returns the reason that the two servers can't be in the same cluster, or "" if they can. Raises the same
        exceptions as `request_discovery`.
        """
        request = DiscoveryRequest(self._discovery.view, indirect=indirect, process=process)
        try:
            response = await request_discovery(address, request, self._tls, self._key, self._dialer)
        except NoResponse:
            # A server drops its pending queries when it finishes discovery, so one drop isn't a rejection.
            response = await request_discovery(address, request, self._tls, self._key, self._dialer)
        if indirect and self._discovery.recognizes(response.view):
            return await self.query(address, process=response.view.process)
        if process not in ("", response.view.process):
            return ""  # The next round asks again who is there.
        is_uninvited = response.is_stranger or (indirect and not response.view.cluster_id)
        if is_uninvited and not self._discovery.is_invited_by(response.view):
            self.update(partial(self._discovery.not_invited, response.view, address))
        else:
            self._record_view(response.view, address, indirect=indirect)
        return self._discovery.ineligible_reason_for(response.view.info.name)

    async def _try_query(self, address: str) -> None:
        """Query a server, and record the reason if either server rejects the other."""
        try:
            await self._dialer.prepare(address)
            async with asyncio.timeout(_REQUEST_TIMEOUT_S):  # a paused server must not hold up the decision
                await self.query(address, indirect=self._discovery.needs_invitation(address))
        except (ProtocolViolation, TlsError) as error:  # the operator needs to fix the address or a configuration
            # A warning for every retry would use up the rate limit, and hide the other warnings.
            if self._discovery.rejections.get(address) != str(error):
                self._warnings.warn(address, str(error))
            self._discovery.rejections[address] = str(error)
            return
        except OSError as error:
            _logger.debug("can't query %s: %s", address, str(error) or type(error).__name__)
            self.update(partial(self._discovery.unreachable, address))
        self._discovery.rejections.pop(address, None)

    def _record_view(self, view: DiscoveryView, queried_address: str, *, indirect: bool) -> None:
        if self._regions is not None:
            self._regions.merge(view.regional, time.monotonic())
        self.update(partial(self._discovery.receive_view, view, queried_address, indirect=indirect))

    def update(self, change: Callable[[], None]) -> None:
        """Apply a change to the discovery state, and start the next round early if the other servers need to know."""
        old_view = self._discovery.view
        change()
        if self._discovery.decision is not None:
            self._decided.set()
        elif self._discovery.view != old_view:
            self._view_changed.set()

    def _connect(self) -> asyncio.Protocol:
        return asyncio.StreamReaderProtocol(asyncio.StreamReader(), self._admit)

    def _admit(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if self._server is None:
            writer.transport.abort()
            return
        # A request takes only a moment, so dropping the oldest keeps silent connections from locking out a server.
        transports = [other.transport for other in self._answering.values() if not other.transport.is_closing()]
        if len(transports) >= min(MAX_QUESTIONS, self._acceptor.budget.peer_connections):
            transports[0].abort()
        task = asyncio.get_running_loop().create_task(self._serve(reader, writer))
        self._answering[task] = writer
        task.add_done_callback(lambda _: self._answering.pop(task))

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            async with asyncio.timeout(_REQUEST_TIMEOUT_S):
                await self._answer(FrameReader(reader, MAX_FIRST_BYTES), writer)
                writer.close()
                await writer.wait_closed()
        except KeyMismatch as mismatch:
            self._warnings.warn("{}:{}".format(*writer.get_extra_info("peername")), str(mismatch))
        except OldPeer as old:
            self._warnings.warn("{}:{}".format(*writer.get_extra_info("peername")), str(old))
            writer.write(encode_refusal(CLOSED_MESSAGE if self._key.is_closed else str(old)))
        except ForeignProtocol as foreign:
            host, port = writer.get_extra_info("peername")[:2]
            self._warnings.warn(f"{host}:{port}", foreign.at_rpc_port(self._api_url))
            writer.write(foreign.response(self._api_url))
        except (OSError, ProtocolViolation) as error:
            _logger.debug("rejected an unidentified connection: %s", str(error) or type(error).__name__)
        finally:
            writer.transport.abort()

    async def _answer(self, frames: FrameReader, writer: asyncio.StreamWriter) -> None:
        """Respond to a discovery request, or record the address of a server that sent a Hello.

        Raises ProtocolViolation.
        """
        payload = await frames.expect()
        if is_discovery_message(payload):
            request = decode_discovery_request(payload)
            require_certificate(writer.transport, self._tls, writer.write, request.view.region)
            exchange = KeyChallenge(self._key, payload, request.nonce, writer.write)
            if exchange.challenge:
                writer.write(exchange.challenge)
                exchange.check(await frames.expect())
            self._record_request(request)
            writer.write(exchange.with_proof(encode_discovery(Answer(self._discovery.view))))
            return
        require_certificate(writer.transport, self._tls, writer.write)
        self._record_dial(read_hello(payload).info.address)

    def _record_request(self, request: DiscoveryRequest) -> None:
        if not request.indirect and request.process in ("", self._discovery.view.process):
            met = self._discovery.view.met
            self._record_view(request.view, "", indirect=False)
            # The sender may be on the join list under another address, such as its gossip port.
            self._retry_early |= self._discovery.view.met != met
        elif region_conflict(request.view.info, request.view.region, self._discovery.view.region):
            self._record_view(request.view, "", indirect=True)  # It can't invite this server, or delay its bootstrap.
        elif request.view.cluster_id:
            self._record_dial(request.view.info.address)

    def _record_dial(self, address: str) -> None:
        if self._discovery.dialed_by_member(address):
            self._view_changed.set()
