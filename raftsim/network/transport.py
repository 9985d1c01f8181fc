"""The TCP implementation of the network port, with an outbound link to each peer and a listener for inbound links.

A link belongs to a server ID, and uses the address that was learned last: from a change of the configuration, or from
that server itself.

Servers outside the configuration are allowed to connect, because this server's configuration may be out of date.
They're called guests. Any server that's connected can be answered at the address in its Hello, so membership only
decides whether an idle link is closed.

A server sends its messages on the connection that it dialed. Urgent messages (see `is_urgent`) instead use the reverse
direction of the connection that the peer dialed. It carries nothing else, so they never wait behind buffered data.
"""

import asyncio
import secrets
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from random import Random
from typing import Final, Protocol

from raftsim.base.counts import Recount
from raftsim.network.acceptor import Acceptor
from raftsim.network.connection_warnings import ConnectionWarnings
from raftsim.network.dialer import Dialer
from raftsim.network.identity_claims import IdentityClaims
from raftsim.network.inbound_connection import Listener
from raftsim.network.limits import RpcLimits
from raftsim.network.link_faults import LinkFaults
from raftsim.network.peer_link import Link, logger
from raftsim.network.rpc_port import RpcPort, Service
from raftsim.network.time_slices import CpuClock, TimeSlices
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.wire.cluster_key import NO_KEY, ClusterKey
from raftsim.network.wire.handshake import Hello, WrongServer
from raftsim.network.wire.message_codec import decode, encode
from raftsim.network.wire.refusal import IdentityTaken
from raftsim.raft.errors import ProtocolViolation
from raftsim.raft.messages import Append, AppendReply, Vote, VoteReply
from raftsim.server.failure_detector import SILENCE_S
from raftsim.server.history import History
from raftsim.server.peer_messages import CommitProbe, PeerInfo, PeerMessage, is_urgent
from raftsim.server.ports import Observer
from raftsim.server.requests import TOO_LARGE, UNKNOWN, Outcome, RelayReply
from raftsim.trace.events import DELIVER

_NEW_LINK_BYTES: Final = 4 << 10


class Receiver(Service, Protocol):
    """The server methods that the network calls."""

    def receive(self, message: PeerMessage) -> None: ...
    def peer_seen(self, info: PeerInfo) -> None: ...
    def disk_conflict(self, hello: Hello) -> str: ...
    def peer_accepted(self, hello: Hello) -> None: ...
    def link_lost(self, peer: str) -> None: ...
    def link_refused(self, peer: str) -> None: ...
    def link_rejected(self, peer: str, reason: str) -> None: ...
    def identity_taken(self, reason: str) -> None: ...


class TcpNetwork:
    """Implements `server.ports.Network`. `dropped` counts messages that were too large or didn't fit in the buffer."""

    def __init__(
        self,
        info: PeerInfo,
        cluster_id: str,
        *,
        history: History | None = None,
        incarnation: int = 0,
        is_empty_founder: bool = False,
        region: str = "",
        api_url: str = "",
        limits: RpcLimits | None = None,
        rng: Random | None = None,
        faults: LinkFaults | None = None,
        observer: Observer | None = None,
        tls: TlsPorts | None = None,
        key: ClusterKey = NO_KEY,
        dialer: Dialer | None = None,
        acceptor: Acceptor | None = None,
        cpu_clock: CpuClock | None = None,
    ) -> None:
        self.dropped = 0
        self.process = secrets.token_hex(8)
        self._own_hello = Hello(
            cluster_id,
            info,
            region,
            self.process,
            history=history,
            incarnation=incarnation,
            is_empty_founder=is_empty_founder,
        )
        self._limits = limits or RpcLimits()
        self._rng = rng or Random()
        self._faults = faults
        if faults is not None:
            faults.observer = observer
        self._observer = observer
        dialer = dialer or Dialer()
        self._claims = IdentityClaims(self._own_hello, tls, key, dialer)
        self._port = RpcPort(
            self._own_hello,
            self._limits,
            ConnectionWarnings(logger),
            api_url=api_url,
            tls=tls,
            key=key,
            check_identity=self.check_identity,
            greeted=self._greeted,
            deliver=self._deliver,
            dialer=dialer,
            acceptor=acceptor or Acceptor(),
            deliver_urgent=self._deliver_urgent,
            time_slices=TimeSlices(cpu_clock),
        )
        self._listener = Listener(self._port)
        self._node: Receiver | None = None
        self._peers: dict[str, str] = {}
        self._is_holding = False
        self._links: dict[str, Link] = {}  # links to all peers, and to active guests
        self._tasks: set[asyncio.Task[None]] = set()  # tasks for these links, including links that are closing
        # One for each link to a guest, least recently renewed first.
        self._expiries: dict[str, asyncio.TimerHandle] = {}

    async def start(self, node: Receiver, listen: tuple[str, int]) -> None:
        """Listen for peers. Raises OSError with a user-facing message if the port can't be opened."""
        self._node = self._port.service = node
        self._port.disk_conflict = node.disk_conflict
        await self._listener.start(*listen)

    async def stop(self) -> None:
        """Send any queued messages, then close all connections."""
        self._listener.abort()  # Otherwise, a connected server could cause a new link.
        for peer_id in list(self._links):
            self._close(peer_id)
        await self._claims.stop()
        await self._listener.stop()
        while self._tasks:
            await asyncio.wait(self._tasks)

    def abort(self) -> None:
        """Close all connections immediately. The caller must still call `stop`."""
        for link in self._links.values():
            link.abort()
        self._claims.abort()
        self._listener.abort()

    def hold(self) -> None:
        """Queue messages without waking the event loop to send them. The caller must then call `flush`."""
        self._is_holding = True

    def flush(self) -> None:
        """Send the queued messages now, instead of in the next event loop iteration."""
        self._is_holding = False
        for link in self._links.values():
            link.flush()

    def recount(self) -> Iterator[Recount]:
        yield from self._listener.recount()
        for link in self._links.values():
            yield from link.recount()

    def announce_entries(self) -> None:
        """Stop introducing this server as an empty founder."""
        self._port.own_hello = replace(self._own_hello, is_empty_founder=False)

    def reachable_peers(self) -> list[str]:
        """Return the addresses of the peers whose links are up."""
        links = (self._links[peer_id] for peer_id in self._peers if peer_id in self._links)
        return [link.address for link in links if link.up and not self.silences(link.peer_id)]

    # The Network interface

    def send(self, message: PeerMessage) -> bool:
        return self._transmit(message) if self._faults is None else self._faults.send(message, self._transmit)

    def _transmit(self, message: PeerMessage) -> bool:
        link = self._links.get(message.dst) or self._dial_back(message.dst)
        if link is None or not link.up:
            return False
        frame = encode(message)
        # The peer discards urgent messages until it has verified this process. That would lose a vote on a new link,
        # where there's nothing to overtake anyway.
        is_new_link = link.sent_bytes < _NEW_LINK_BYTES
        if is_urgent(message) and not (is_new_link and isinstance(message, (Vote, VoteReply))):
            if (transport := self._urgent_transport(message.dst)) is not None:
                link.used = True
                transport.write(frame)
                return True
            if isinstance(message, Append):
                return False  # It would only wait behind the data that it's meant to overtake.
        size = len(frame)
        limit = self._limits.max_frame_bytes
        if size > limit and isinstance(message, RelayReply):
            too_large = Outcome(UNKNOWN, reason=TOO_LARGE, detail=size)
            return self._transmit(replace(message, outcome=too_large))
        if size > limit:
            logger.error("dropped a %d-byte message to %r: the limit is %d bytes", size, message.dst, limit)
        elif link.send(frame, held=self._is_holding):
            return True
        self.dropped += 1
        return False

    def can_overtake(self, peer: str) -> bool:
        return self._urgent_transport(peer) is not None and not self.silences(peer)

    def _urgent_transport(self, peer_id: str) -> asyncio.Transport | None:
        """Return the transport for urgent messages to this peer, or None if they wouldn't be sent immediately."""
        connection = self._listener.connection_from(peer_id)
        if connection is None:
            return None
        transport = connection.transport
        return None if transport.is_closing() or transport.get_write_buffer_size() else transport

    def set_peers(self, addresses: Mapping[str, str]) -> None:
        for peer_id in sorted(self._peers.keys() - addresses.keys()):
            self._close_when_idle(peer_id, self._limits.linger_s)
        for peer_id, address in sorted(addresses.items() - self._peers.items()):
            self._cancel_expiry(peer_id)
            self._dial(peer_id, address)
        self._peers = dict(addresses)

    def silences(self, peer: str) -> bool:
        return self._faults is not None and self._faults.silences(peer)

    def found(self, peer: PeerInfo, process: str) -> None:
        """Handle a server from this cluster that's known to be up. If it's a peer, dial it at `peer.address`."""

        def dial_unless_rejected(conflict: str) -> None:
            if not conflict and peer.id in self._peers:
                self._dial(peer.id, peer.address).redial()

        self.check_identity(peer, process, dial_unless_rejected)

    def check_identity(self, peer: PeerInfo, process: str, on_result: Callable[[str], None]) -> None:
        """Run `IdentityClaims.check`, and also report any conflict to the node."""

        def report(conflict: str) -> None:
            if conflict and self._node is not None:
                self._node.link_rejected(peer.id, conflict)
            on_result(conflict)

        self._claims.check(peer, process, report)

    def check_address(self, peer: PeerInfo, process: str, on_result: Callable[[str], None]) -> None:
        """See `IdentityClaims.check_address`."""
        self._claims.check_address(peer, process, on_result)

    # Outbound links

    def _dial(self, peer_id: str, address: str) -> Link:
        """Return the link to this peer at this address, creating it if necessary."""
        link = self._links.get(peer_id)
        if link is not None and link.address == address:
            return link
        if link is not None:
            self._close(peer_id)
        assert self._node is not None, "the network hasn't been started"
        link = Link(
            self._port,
            peer_id,
            address,
            self._rng,
            up=self._node.peer_seen,
            lost=self._node.link_lost,
            refused=self._refused,
            rejected=self._rejected,
        )
        self._links[peer_id] = link
        self._tasks.add(link.task)
        link.task.add_done_callback(self._tasks.discard)
        return link

    def _dial_back(self, peer_id: str) -> Link | None:
        """Return a link to the address in this server's Hello, or None if the server isn't connected."""
        connection = self._listener.connection_from(peer_id)
        if connection is None:
            return None
        link = self._dial(peer_id, connection.peer_hello.info.address)
        link.redial()
        if peer_id not in self._peers:
            self._close_when_idle(peer_id, self._limits.guest_idle_s)
            if len(self._expiries) > self._limits.max_guests:
                self._close(next(iter(self._expiries)))
        return link

    def _close(self, peer_id: str) -> None:
        self._cancel_expiry(peer_id)
        self._links.pop(peer_id).close()

    def _cancel_expiry(self, peer_id: str) -> None:
        expiry = self._expiries.pop(peer_id, None)
        if expiry is not None:
            expiry.cancel()

    def _close_when_idle(self, peer_id: str, idle_s: float) -> None:
        """Close the link once it has been idle for between `idle_s` and twice that long."""
        self._cancel_expiry(peer_id)
        self._links[peer_id].used = False
        loop = asyncio.get_running_loop()
        self._expiries[peer_id] = loop.call_later(idle_s, self._expire, peer_id, idle_s)

    def _expire(self, peer_id: str, idle_s: float) -> None:
        link = self._links[peer_id]
        connection = self._listener.connection_from(peer_id)
        # A guest that's still sending may need a response, which would be lost while a new link connects.
        is_sending = connection is not None and connection.silence_s < self._limits.guest_idle_s
        if link.used or (link.up and is_sending):
            self._close_when_idle(peer_id, idle_s)
        else:
            self._close(peer_id)

    # Inbound connections and messages

    def _greeted(self, hello: Hello) -> None:
        """Report a server that has dialed in, and dial it immediately, since it's evidently up."""
        assert self._node is not None
        self._node.peer_accepted(hello)
        self._dial_back(hello.info.id)

    def _deliver(self, peer: PeerInfo, payload: bytes) -> None:
        # A server that's catching up passes through old configurations, which may have a former address of the leader.
        link = self._links.get(peer.id)
        if link is not None and link.address != peer.address and not link.up:
            self._dial_back(peer.id)
        self._receive(peer, decode(payload, self._limits.limit_queries))

    def _deliver_urgent(self, hello: Hello, payload: bytes) -> None:
        message = decode(payload, self._limits.limit_queries)
        if not is_urgent(message):
            raise ProtocolViolation("the peer sent an ordinary message on a connection that it didn't dial")
        # A process only passes the identity check by dialing in.
        connection = self._listener.connection_from(hello.info.id)
        if connection is None or connection.peer_hello.process != hello.process:
            return
        # If nothing else gets through, perhaps because the path drops large packets, the leader can't commit. Its
        # heartbeats mustn't prevent an election then.
        if isinstance(message, (Append, AppendReply)) and connection.silence_s > SILENCE_S:
            return
        self._receive(hello.info, message)

    def _receive(self, peer: PeerInfo, message: PeerMessage) -> None:
        if message.src != peer.id or message.dst != self._own_hello.info.id:
            raise ProtocolViolation(f"received a misaddressed message from {message.src!r} to {message.dst!r}")
        if self._faults is None:
            self._deliver_to_node(message)
        else:
            self._faults.arrive(message, self._deliver_to_node)

    def _refused(self, peer_id: str) -> None:
        assert self._node is not None
        if not self.silences(peer_id):
            self._node.link_refused(peer_id)

    def _rejected(self, peer_id: str, error: Exception) -> None:
        assert self._node is not None
        self._node.link_rejected(peer_id, str(error))
        if isinstance(error, IdentityTaken):
            self._node.identity_taken(str(error))
        elif isinstance(error, WrongServer):
            # If both servers have moved, this may be the only way for them to find each other.
            reached = error.hello.info
            if reached.id in self._links and self._links[reached.id].address != reached.address:
                self.found(reached, error.hello.process)

    def _deliver_to_node(self, message: PeerMessage) -> None:
        if self._observer is not None and type(message) is not CommitProbe:  # Probes would crowd out the protocol.
            self._observer(DELIVER, message)
        assert self._node is not None
        self._node.receive(message)
