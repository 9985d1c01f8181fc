"""The accepting end of a connection to the RPC port.

The other end is a peer, a client, or a server making a one-off request, and the first frame says which. A peer is
accepted in three steps: it sends a Hello, it proves that it has the cluster key, and this server checks that no other
process is running as the same server.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial

from raftsim.base.counts import Recount, recount_each
from raftsim.machine.acl_records import digest
from raftsim.network import listening
from raftsim.network.acceptor import ListeningPort
from raftsim.network.client_link import ClientLink
from raftsim.network.connection import Connection
from raftsim.network.limits import NO_CLIENTS
from raftsim.network.peer_streams import require_certificate
from raftsim.network.remote_log import STREAM_START, LogLink, LogRequest, decode_log_request
from raftsim.network.rpc_port import RpcPort
from raftsim.network.wire import client_protocol, cluster_key, handshake, refusal
from raftsim.network.wire.client_protocol import ClientRejection, OwnerHello
from raftsim.network.wire.cluster_key import KeyChallenge, KeyMismatch
from raftsim.network.wire.discovery_messages import (
    Answer,
    decode_discovery_request,
    encode_discovery,
    is_discovery_message,
)
from raftsim.network.wire.foreign_protocols import ForeignProtocol
from raftsim.network.wire.frames import HEADER_BYTES
from raftsim.network.wire.handshake import Hello
from raftsim.network.wire.refusal import encode_refusal
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.peer_messages import PeerInfo


class Listener:
    """Listens on the RPC port, accepts connections using the settings in `port`, and limits how many are open.

    A connection is unidentified until its first frame, a Hello from a peer or client, is accepted. When too many
    connections are open, the oldest unidentified one is closed, so idle connections can't lock out a peer. Clients and
    peers are counted separately. Each connection notifies the listener when it opens, is accepted, and closes.
    """

    def __init__(self, port: RpcPort) -> None:
        self.port = port
        self._budget = port.acceptor.budget
        self.unidentified: dict[Inbound, None] = {}  # connections that haven't sent a Hello, oldest first
        self.clients: dict[Inbound, None] = {}  # least recently active first
        self._peers: dict[str, Inbound] = {}
        self._addresses: Counter[str] = Counter()  # number of open connections per remote address
        self._open: dict[Inbound, None] = {}  # all connections, including those that are closing
        self._stopping = False
        self._server: ListeningPort | None = None

    async def start(self, host: str, port: int) -> None:
        """Start listening. Raises OSError with a user-facing message if the port can't be opened."""
        rpc = self.port
        connect = partial(Inbound, self)
        self._server = await listening.listen(
            connect, host, port, rpc.tls, rpc.warnings.warn, rpc.api_url, rpc.acceptor
        )

    async def stop(self) -> None:
        self.abort()
        if self._server is not None:
            await self._server.wait_closed()
        while self._open:
            await next(iter(self._open)).ended.wait()

    def abort(self) -> None:
        """Close the port and all connections, including any that are accepted from now on.

        Peers that dial in get "connection refused", which tells them that this server has stopped.
        """
        if self._server is not None:
            self._server.close()
        self._stopping = True
        for connection in self._open:
            connection.drop()

    def recount(self) -> Iterator[Recount]:
        return recount_each("RPC connections from", self._addresses, (each.remote for each in self._open))

    def made(self, connection: Inbound) -> None:
        self._open[connection] = None
        self.unidentified[connection] = None
        self._addresses[connection.remote] += 1
        limits = connection.limits
        limit = limits.max_inbound_per_address
        max_inbound = min(limits.max_inbound, self._budget.peer_connections)
        if self._stopping:
            connection.drop()
        elif limit and self._addresses[connection.remote] > limit:
            connection.refuse(f"too many connections from this address (the limit is {limit})")
        elif len(self.unidentified) + len(self._peers) > max_inbound:
            next(iter(self.unidentified)).refuse(f"too many connections (the limit is {max_inbound})")

    def greeted_peer(self, connection: Inbound, peer: PeerInfo) -> None:
        previous = self._peers.get(peer.id)
        if previous is not None:
            previous.drop()  # the peer redialed and will only use the new connection
        del self.unidentified[connection]
        self._peers[peer.id] = connection

    def connection_from(self, peer_id: str) -> Inbound | None:
        """Return the accepted connection that this peer dialed, if any."""
        return self._peers.get(peer_id)

    def evict_idle_client(self, limit: int) -> None:
        """Disconnect the longest idle client if `limit` clients are connected, or if there's no file for another.

        Raises ProtocolViolation if none of them is idle.
        """
        limit = min(limit, self._budget.rpc.limit - self._budget.peer_connections)
        if len(self.clients) >= limit:
            idle = next((other for other in self.clients if other.client and other.client.idle), None)
            if idle is None:
                raise ProtocolViolation(f"too many clients (the limit is {limit})")
            idle.drop()

    def greeted_client(self, connection: Inbound) -> None:
        del self.unidentified[connection]
        self.clients[connection] = None
        self._reserve_files()

    def _reserve_files(self) -> None:
        """Keep the other ports from using the files that peers need."""
        self._budget.rpc.reserve(len(self.clients) + self._budget.peer_connections)

    def mark_active(self, connection: Inbound) -> None:
        """Mark a client as recently active, so that it's the last idle client to be disconnected."""
        if connection in self.clients:
            del self.clients[connection]
            self.clients[connection] = None

    def leaving(self, connection: Inbound) -> None:
        """Exclude this connection from the limits, even if it hasn't finished closing."""
        self.unidentified.pop(connection, None)
        self.clients.pop(connection, None)
        self._reserve_files()
        if connection.peer is not None and self._peers.get(connection.peer.id) is connection:
            del self._peers[connection.peer.id]

    def lost(self, connection: Inbound) -> None:
        self.leaving(connection)
        self._open.pop(connection, None)
        self._addresses[connection.remote] -= 1
        if not self._addresses[connection.remote]:
            del self._addresses[connection.remote]


class Inbound(Connection):
    """The accepting end of a connection. `peer` and `client` are None until the first frame identifies the other end.

    `_take` is the handler for the next payload, so it also serves as the connection's state. It expects a greeting, a
    key proof, nothing, a client request, or a peer message.
    """

    def __init__(self, listener: Listener) -> None:
        super().__init__(listener.port)
        self.peer: PeerInfo | None = None
        self.peer_hello: Hello  # set together with `peer`
        self._loop = asyncio.get_running_loop()
        self._received_at = self._loop.time()
        self.client: ClientLink | None = None
        self.remote = ""  # the IP address, without the port
        # Set if the other end made a one-off request. The connection still counts as unidentified.
        self.key_challenge: KeyChallenge | None = None
        # Set if the other end is streaming this server's log. The connection still counts as unidentified.
        self.log: LogLink | None = None
        self._take: Callable[[bytes], None] = self._greet
        self._port = listener.port
        self._listener = listener
        self._paused = False
        self._held: list[bytes] | None = None  # payloads received from a peer while its identity is being checked
        self._closing = False
        self._deadline: asyncio.TimerHandle | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self.remote = str((transport.get_extra_info("peername") or ("",))[0])
        timeout_s = self.limits.handshake_timeout_s
        self._deadline = self._loop.call_later(timeout_s, self.refuse, f"no hello received within {timeout_s:g} s")
        self._listener.made(self)

    @property
    def silence_s(self) -> float:
        """The time since any bytes arrived, even if they were only part of a frame."""
        return self._loop.time() - self._received_at

    def data_received(self, data: bytes) -> None:
        self._received_at = self._loop.time()
        try:
            for payload in self.frames.feed(data):
                self._take(payload)
            if self.client is not None:
                self._listener.mark_active(self)
        except ForeignProtocol as foreign:
            self.transport.write(foreign.response(self._port.api_url))
            self.refuse(foreign.at_rpc_port(self._port.api_url))
        except refusal.OldPeer as old:
            self.transport.write(encode_refusal(cluster_key.CLOSED_MESSAGE if self.key.is_closed else str(old)))
            self.refuse(str(old), persistent=True)
        except ProtocolViolation as violation:
            self.refuse(str(violation), persistent=isinstance(violation, refusal.OtherCluster))

    def _reject_payload(self, _: bytes) -> None:
        raise ProtocolViolation("received unexpected data before the response was sent")

    def _greet(self, payload: bytes) -> None:
        if is_discovery_message(payload):
            request = decode_discovery_request(payload)
            require_certificate(self.transport, self._port.tls, self.transport.write, request.view.region)
            self._require_proof(
                payload, request.nonce, lambda: self._port.service.on_discovery_request(request, self.answer)
            )
        elif (log_request := decode_log_request(payload)) is not None:
            require_certificate(self.transport, self._port.tls, self.transport.write)
            self._require_proof(payload, log_request.nonce, partial(self._follow_log, log_request))
        elif client_protocol.is_client(payload):
            self._greet_client(payload)
        else:
            require_certificate(self.transport, self._port.tls, self.transport.write)
            self._greet_peer(payload)

    def _require_proof(self, payload: bytes, nonce: bytes, respond: Callable[[], None]) -> None:
        """Call `respond` to handle a one-off request. If both servers have a key, first require the sender's proof."""
        key_challenge = self.key_challenge = KeyChallenge(self.key, payload, nonce, self.transport.write)

        def proceed() -> None:
            self._take = self._reject_payload
            self._cancel_deadline()
            respond()

        def take_proof(payload: bytes) -> None:
            key_challenge.check(payload)
            proceed()

        if key_challenge.challenge:
            self._take = take_proof
            self.transport.write(key_challenge.challenge)
        else:
            proceed()

    def with_proof(self, response: bytes) -> bytes:
        """Return the `response` frame, followed by its key proof if one is needed."""
        return response if self.key_challenge is None else self.key_challenge.with_proof(response)

    def _follow_log(self, log_request: LogRequest) -> None:
        """Stream this server's log to another server. Raises ProtocolViolation if it belongs to a different cluster."""
        if log_request.cluster_id != self.own_hello.cluster_id:
            raise ProtocolViolation(f"the peer belongs to a different cluster ({log_request.cluster_id!r})")
        self.log = LogLink(self.transport, self._port.service.open_log(log_request), self.with_proof(STREAM_START))

    def _greet_client(self, payload: bytes) -> None:
        """Accept a client's hello.

        Raises ProtocolViolation if the client isn't allowed, expects a different cluster, or is one too many.
        """
        try:
            if self.limits.only_owner and not self._is_owner(payload):
                raise ProtocolViolation(NO_CLIENTS)
            self._listener.evict_idle_client(self.limits.max_clients)
        except ProtocolViolation as error:
            self.transport.write(client_protocol.encode_hello(ClientRejection(str(error))))
            raise
        client = ClientLink(self.transport, self._port)
        own = self.own_hello
        client.greet(payload, own.cluster_id, own.info.id, own.history.id if own.history else "")
        self.client = client
        self._take = client.take
        self._listener.greeted_client(self)
        self.frames.max_frame_bytes = self.limits.max_frame_bytes
        self._cancel_deadline()

    def _is_owner(self, payload: bytes) -> bool:
        hello = client_protocol.decode_hello(payload)
        return isinstance(hello, OwnerHello) and digest(hello.token) == self.limits.owner

    def _greet_peer(self, payload: bytes) -> None:
        """Respond to a peer's Hello. If both servers have a key, the peer's proof comes next."""
        own_hello = handshake.encode_hello(self.own_hello)
        try:
            hello = handshake.accept_hello(payload, self.own_hello)
        except refusal.OldPeer:
            raise
        except ProtocolViolation:
            # The Hello lets the peer work out why it was rejected.
            self.transport.write(encode_refusal(cluster_key.CLOSED_MESSAGE) if self.key.is_closed else own_hello)
            raise
        try:
            self.key.demand(hello.nonce)
        except KeyMismatch as mismatch:
            self.transport.write(encode_refusal(str(mismatch)))
            raise
        self.transport.write(own_hello)
        if self.key.secret and hello.nonce:
            hellos = payload, own_hello[HEADER_BYTES:]
            self.transport.write(self.key.proof(cluster_key.ACCEPTOR, *hellos))
            self._take = lambda proof: self._take_proof(hello, proof, *hellos)
        else:
            self._identify(hello)

    def _take_proof(self, hello: Hello, proof: bytes, *hellos: bytes) -> None:
        self.key.check(proof, cluster_key.DIALER, *hellos)
        self._identify(hello)

    def _identify(self, hello: Hello) -> None:
        """Accept the peer if it meant to dial this server, and no other process is running as the same peer."""
        if hello.target not in ("", self.own_hello.info.id):
            # Accepting this connection would displace the one that the peer uses for this server.
            self._take = self._reject_payload
            self.refuse(f"the peer expected server {hello.target!r} at this address", persistent=True)
            return
        self._cancel_deadline()
        self.frames.max_frame_bytes = self.limits.max_frame_bytes
        self._held = []
        self._take = self._held.append  # The peer's first messages may have arrived together with its proof.
        self._port.check_identity(hello.info, hello.process, partial(self._identified, hello))
        if self._held is not None:  # the previous process is still being queried
            self._paused = True
            self.transport.pause_reading()

    def _identified(self, hello: Hello, conflict: str) -> None:
        """Accept the peer, or reject it if another process or disk has taken its place."""
        held, self._held = self._held, None
        if self._closing or self.transport.is_closing():
            return
        if conflict := conflict or self._port.disk_conflict(hello):
            self._take = self._reject_payload
            self.transport.write(encode_refusal(conflict, identity_taken=True))
            self.refuse(conflict)
            return
        self.peer_hello = hello
        peer = self.peer = hello.info
        self._take = partial(self._port.deliver, peer)
        self._listener.greeted_peer(self, peer)
        self._port.greeted(hello)
        if self._paused:
            self._paused = False
            self.transport.resume_reading()
        try:
            for payload in held or ():
                self._take(payload)
        except ProtocolViolation as violation:
            self.refuse(str(violation))

    def pause_writing(self) -> None:
        if self.client is not None:
            self.client.set_congested(congested=True)

    def resume_writing(self) -> None:
        if self.client is not None:
            self.client.set_congested(congested=False)

    def connection_lost(self, error: Exception | None) -> None:
        self._cancel_deadline()
        if self.client is not None:
            self.client.closed()
        if self.log is not None:
            self.log.closed()
        if self.frames.in_frame and not self._closing and self.client is None:
            self._warn("connection closed in the middle of a frame")
        self._listener.lost(self)
        super().connection_lost(error)

    def refuse(self, reason: str, *, persistent: bool = False) -> None:
        """Close the connection and log a warning. Set `persistent` if the problem will recur on every retry."""
        if not self._closing:
            self._closing = True
            self._warn(reason, persistent=persistent)
            self._listener.leaving(self)
            # Don't abort, because the Hello that explains the rejection may still be in the send buffer.
            self.transport.close()

    def answer(self, answer: Answer) -> None:
        """Send the response to a discovery request and close the connection."""
        # The sender may have disconnected while its join was committing, and uvloop raises on a write after that.
        if not (self._closing or self.transport.is_closing()):
            self._closing = True
            self._listener.leaving(self)
            self.transport.write(self.with_proof(encode_discovery(answer)))
            self.transport.close()

    def drop(self) -> None:
        """Close the connection without logging a warning."""
        self._closing = True
        self._listener.leaving(self)
        self.abort()

    def _warn(self, reason: str, *, persistent: bool = False) -> None:
        address = self.transport.get_extra_info("peername")
        remote = f"{address[0]}:{address[1]}" if address else "an unknown address"
        warn = self._port.warnings.warn_persistent if persistent else self._port.warnings.warn
        warn(remote if self.peer is None else f"{self.peer.id!r} at {remote}", reason)

    def _cancel_deadline(self) -> None:
        if self._deadline is not None:
            self._deadline.cancel()
