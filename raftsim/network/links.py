"""The links of a server: with each peer, and with each client."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
import socket
from collections.abc import Callable, Collection
from dataclasses import dataclass, field, replace
from functools import partial
from random import Random
from typing import Final, Protocol, cast

from raftsim.network.discovery import Answer as KnockAnswer
from raftsim.network.discovery import DiscoveryRequest
from raftsim.network.event_loop import TimeSlices
from raftsim.network.peer_streams import ConnectionWarnings
from raftsim.network.remote_log import LogTap, LogWanted
from raftsim.network.settings import RpcLimits
from raftsim.network.tls import TlsError
from raftsim.network.tls.connections import TlsPorts
from raftsim.network.wire import client_protocol, handshake
from raftsim.network.wire.client_protocol import Answer, ClientHello, Dismissal, Welcome, encode_answer
from raftsim.network.wire.frames import HEADER_BYTES, MAX_FIRST_BYTES, FrameDecoder, endpoint
from raftsim.network.wire.handshake import ClusterKey, Hello, accept_hello, encode_hello, encode_refusal
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.ports import PeerInfo
from raftsim.server.requests import REFUSED, TOO_LARGE, UNKNOWN, Command, Outcome, Request


class Service(Protocol):
    """The methods of a server that its connections with clients and non-members call."""

    def client_request(self, request: Request, done: Callable[[Outcome], None]) -> None: ...
    def clients_gone(self, waited: Collection[Callable[[Outcome], None]]) -> None: ...
    def leader_address(self) -> str: ...
    def knocked(self, knock: DiscoveryRequest, answer: Callable[[KnockAnswer], None]) -> None: ...
    def log_wanted(self, wanted: LogWanted) -> LogTap: ...


CheckIdentity = Callable[[PeerInfo, str, Callable[[str], None]], None]  # see `IdentityClaims.check`


@dataclass(slots=True)
class RpcPort:
    """The settings of a server's connections in both directions, and the functions that handle received messages.

    `greeted` is called for every peer that dials in, `deliver` with its payloads. If `deliver` raises
    ProtocolViolation, the connection is closed. With `tls`, both sides show certificates, and only the certificate of a
    server makes a connection a peer's. `api_url`: the HTTP API of this server, for clients that took the RPC port for
    it.
    """

    mine: Hello
    limits: RpcLimits
    warnings: ConnectionWarnings
    api_url: str
    tls: TlsPorts | None
    key: ClusterKey
    check_identity: CheckIdentity
    greeted: Callable[[PeerInfo], None]
    deliver: Callable[[PeerInfo, bytes], None]
    service: Service = field(init=False)  # handles the requests of clients; set before the port opens
    time_slices: TimeSlices = field(default_factory=TimeSlices)  # for long answers to clients


# One TCP connection between two servers: the part that both ends share, and the dialling end.
#
# The dialler sends a Hello and the acceptor answers with its own. After that, messages flow only from the dialler to
# the acceptor. A connection knows nothing of Raft; bytes that it cannot decode end this connection only.


class Connection(asyncio.Protocol):
    """Socket options, frame decoding and the end of a connection. `ended` is set when it is closed."""

    def __init__(self, port: RpcPort) -> None:
        self.mine = replace(port.mine, nonce=port.key.nonce())
        self.key = port.key
        self.hellos: tuple[bytes, ...] = ()  # both payloads, while the proof of the key is expected
        self.limits = port.limits
        self.ended = asyncio.Event()
        self.transport: asyncio.Transport  # once the connection is made
        self._is_made = False
        self.frames = FrameDecoder(MAX_FIRST_BYTES)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast("asyncio.Transport", transport)
        self._is_made = True
        sock = transport.get_extra_info("socket")
        with contextlib.suppress(OSError):  # the peer may have closed it
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if hasattr(socket, "TCP_USER_TIMEOUT"):  # Linux: otherwise a healed partition waits for TCP's back-off
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, int(self.limits.unacknowledged_s * 1000))

    def connection_lost(self, _error: Exception | None) -> None:
        self.ended.set()

    def abort(self) -> None:
        """Close at once; unsent data is lost."""
        if self._is_made:
            self.transport.abort()


class Outbound(Connection):
    """The dialling end. `greeted` resolves to the peer, or fails with the reason why there is no connection."""

    def __init__(self, port: RpcPort, peer_id: str) -> None:
        super().__init__(port)
        self._peer: PeerInfo  # once its Hello is accepted
        self.peer_id = peer_id
        self.greeted: asyncio.Future[PeerInfo] = asyncio.get_running_loop().create_future()
        self.violation: ProtocolViolation | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self.transport.write(encode_hello(self.mine))

    def data_received(self, data: bytes) -> None:
        try:
            for payload in self.frames.feed(data):
                if self.greeted.done():
                    handshake.unrefused(payload)
                    raise ProtocolViolation("it sent something after its hello, against the direction of the link")
                self._take(payload)
        except ProtocolViolation as violation:
            self.violation = violation
            if not self.greeted.done():
                # Not as IdentityTaken, which stops this server: the other side has not proved the key.
                is_unproved = isinstance(violation, handshake.IdentityTaken)
                self.greeted.set_exception(ProtocolViolation(str(violation)) if is_unproved else violation)
            self.abort()

    def _take(self, payload: bytes) -> None:
        """Take the Hello of the peer, then its proof if both servers have a key. Raises ProtocolViolation."""
        if self.hellos:
            self.key.check(payload, handshake.ACCEPTOR, *self.hellos)
            self.transport.write(self.key.proof(handshake.DIALLER, *self.hellos))
        else:
            hello = accept_hello(payload, self.mine, expected=self.peer_id)
            self.key.demand(hello.nonce)
            self._peer = hello.info
            if self.key.secret and hello.nonce:
                self.hellos = encode_hello(self.mine)[HEADER_BYTES:], payload
                return
        self.greeted.set_result(self._peer)

    def connection_lost(self, error: Exception | None) -> None:
        if not self.greeted.done():
            self.greeted.set_exception(error or ConnectionResetError("closed during the handshake"))
        super().connection_lost(error)

    async def close(self) -> None:
        """Close after everything is sent, or after `linger_s`."""
        self.transport.close()
        try:
            async with asyncio.timeout(self.limits.linger_s):
                await self.ended.wait()
        except TimeoutError:
            self.abort()
            await self.ended.wait()


# The link to one peer: a connection that this server dials, and dials again when it breaks.

_DIAL_S: Final = 60.0
logger: Final = logging.getLogger("raftsim.rpc")


class Link:
    """Dials at once. `up` is called for every new connection, `lost` for every one that breaks. `refused` is called
    when the peer refuses the next connection after a break: its process has ended. `rejected` gets the
    reason when one of the two servers does not accept the other.

    Without `port.tls` nothing is encrypted. `task` ends after the link is closed and everything is cleaned up.
    """

    def __init__(
        self,
        port: RpcPort,
        peer_id: str,
        address: str,
        rng: Random,
        *,
        up: Callable[[PeerInfo], None],
        lost: Callable[[str], None],
        refused: Callable[[str], None],
        rejected: Callable[[str, Exception], None],
    ) -> None:
        self.peer_id = peer_id
        self.address = address
        self.used = False  # set by `send`
        self._port = port
        self._limits = port.limits
        self._rng = rng
        self._on_up, self._on_lost, self._on_refused, self._on_rejected = up, lost, refused, rejected
        self._was_up = False  # a connection broke, and the link does not know yet whether the peer's process has ended
        self._loop = asyncio.get_running_loop()
        self._connection: Outbound | None = None  # None while the link is down
        self._queue: list[bytes] = []  # the frames of this turn, to be sent together
        self._queued_bytes = 0
        self._redial = asyncio.Event()
        self.task = self._loop.create_task(self._run(), name=f"link to {peer_id}")

    @property
    def up(self) -> bool:
        return self._transport() is not None

    def send(self, frame: bytes) -> bool:
        """Send `frame` together with the others of this turn. False: the link is down or its buffer is full."""
        self.used = True
        transport = self._transport()
        if transport is None:
            return False
        if self._queued_bytes + transport.get_write_buffer_size() + len(frame) > self._limits.max_outgoing_bytes:
            return False
        if not self._queue:
            self._loop.call_soon(self._flush)
        self._queue.append(frame)
        self._queued_bytes += len(frame)
        return True

    def redial(self) -> None:
        """Dial at once instead of waiting for the next attempt: the peer is known to run."""
        self._redial.set()

    def close(self) -> None:
        """Close the link after the queued frames are sent."""
        self._flush()
        self.task.cancel()

    def abort(self) -> None:
        """Close the link at once."""
        if self._connection is not None:
            self._connection.abort()
        self.task.cancel()

    def _transport(self) -> asyncio.Transport | None:
        connection = self._connection
        return None if connection is None or connection.transport.is_closing() else connection.transport

    def _flush(self) -> None:
        frames, self._queue, self._queued_bytes = self._queue, [], 0
        transport = self._transport()
        if frames and transport is not None:
            transport.writelines(frames)

    async def _run(self) -> None:
        wait_s = self._limits.reconnect_min_s
        hurried_s = -math.inf
        while True:
            self._redial.clear()
            try:
                await self._carry(await self._dial())
                wait_s = self._limits.reconnect_min_s
                now_s = self._loop.time()
                if now_s - hurried_s >= wait_s:  # otherwise a peer that closes at once would keep this loop busy
                    hurried_s = now_s
                    continue
            except handshake.OtherCluster as error:
                self._port.warnings.tell_persistent(f"{self.peer_id!r} at {self.address}", str(error))
                self._on_rejected(self.peer_id, error)
            except (ProtocolViolation, TlsError) as error:
                self._port.warnings.tell(f"{self.peer_id!r} at {self.address}", str(error))
                self._on_rejected(self.peer_id, error)
            except (OSError, ValueError) as error:
                logger.debug("cannot reach %r at %s: %s", self.peer_id, self.address, error or type(error).__name__)
                if self._was_up and isinstance(error, ConnectionRefusedError):
                    self._was_up = False
                    self._on_refused(self.peer_id)
            try:
                # Jitter: servers that lost each other at the same moment should not dial at the same moment.
                async with asyncio.timeout(wait_s * self._rng.uniform(0.5, 1.0)):
                    await self._redial.wait()
                wait_s = self._limits.reconnect_min_s
            except TimeoutError:
                wait_s = min(2 * wait_s, self._limits.reconnect_max_s)

    async def _dial(self) -> Outbound:
        host, port = endpoint(self.address)
        connection = Outbound(self._port, self.peer_id)
        try:
            async with asyncio.timeout(min(self._limits.handshake_timeout_s, _DIAL_S)):
                await self._loop.create_connection(lambda: self._secured(connection), host, port)
                await connection.greeted
        except BaseException:
            connection.greeted.cancel()
            connection.abort()
            raise
        return connection

    def _secured(self, connection: Outbound) -> asyncio.Protocol:
        return connection if self._port.tls is None else self._port.tls.dial_peer(connection, refusal=encode_refusal)

    async def _carry(self, connection: Outbound) -> None:
        """Use an open connection until it ends."""
        logger.info("connected to %r at %s", self.peer_id, self.address)
        self._was_up = False
        self._connection = connection
        try:
            self._on_up(connection.greeted.result())
            await connection.ended.wait()
        finally:
            self._connection = None
            await connection.close()
        logger.info("lost the connection to %r at %s", self.peer_id, self.address)
        self._was_up = True
        self._on_lost(self.peer_id)
        if connection.violation:
            raise connection.violation


# The server's side of the client protocol.
#
# Requests go to the node as they arrive, many in one turn. Responses are sent together at the end of each iteration of
# the event loop. A client with too many pending requests is slowed down by TCP: the server stops reading from it.


class ClientLink:
    """The connection with one client. The listener calls its methods for each event of the connection."""

    def __init__(self, transport: asyncio.Transport, port: RpcPort) -> None:
        self._transport = transport
        self._service = port.service
        self._limits = port.limits
        self._time_slices = port.time_slices
        self._waiting: dict[int, Callable[[Outcome], None]] = {}  # callbacks for the outcomes, by request number
        self._encoding: dict[int, asyncio.Task[None]] = {}  # answers with lists, by request number
        self._answers: list[bytes] = []  # frames to send at the end of this iteration of the loop
        self._congested = False
        self._closed = False

    @property
    def idle(self) -> bool:
        return not self._waiting and not self._answers

    def greet(self, payload: bytes, cluster_id: str, server_id: str) -> None:
        """Answer the hello. Raises ProtocolViolation for a client of another cluster, after telling it the reason."""
        try:
            hello = client_protocol.decode_hello(payload)
            if not isinstance(hello, ClientHello):
                raise ProtocolViolation("a server's answer where a client's hello was expected")
            if hello.cluster_id not in {"", cluster_id}:
                raise ProtocolViolation(f"it looks for cluster {hello.cluster_id!r}, this is {cluster_id!r}")
        except ProtocolViolation as violation:
            self._transport.write(client_protocol.encode_hello(Dismissal(str(violation))))
            raise
        self._transport.write(
            client_protocol.encode_hello(Welcome(cluster_id, server_id, self._service.leader_address()))
        )

    def take(self, payload: bytes) -> None:
        """Pass a request to the node. Raises ProtocolViolation."""
        number, request = client_protocol.decode_request(payload)
        if number in self._waiting:
            raise ProtocolViolation(f"request {number} is on its way already")
        done = self._waiting[number] = partial(self._answer, number, isinstance(request, Command))
        if len(self._waiting) == self._limits.max_client_requests:
            self._transport.pause_reading()
        self._service.client_request(request, done)

    def congested(self, *, yes: bool) -> None:
        """Stop reading requests while the client does not read its responses."""
        self._congested = yes
        self._read_on()

    def closed(self) -> None:
        """The connection has ended. The node may still carry out requests of this client."""
        self._closed = True
        self._answers.clear()
        for task in self._encoding.values():
            task.cancel()
        if self._waiting:
            self._service.clients_gone(set(self._waiting.values()))

    def _answer(self, number: int, changes: bool, outcome: Outcome) -> None:
        if self._closed or number not in self._waiting or number in self._encoding:
            return
        answer = Answer(number, outcome, self._service.leader_address() if outcome.forwarded else "")
        if client_protocol.has_list(outcome.value):
            self._encoding[number] = asyncio.get_running_loop().create_task(self._encode(answer))
        else:
            self._send(answer, encode_answer(answer), changes=changes)

    async def _encode(self, answer: Answer) -> None:
        frame = await self._time_slices.run(client_protocol.encode_list(answer))
        del self._encoding[answer.number]
        self._send(answer, frame, changes=False)

    def _send(self, answer: Answer, frame: bytes, *, changes: bool) -> None:
        """Send the frame with the others of this iteration. `changes`: the request may have changed something."""
        del self._waiting[answer.number]
        if len(frame) > self._limits.max_frame_bytes:
            instead = Outcome(UNKNOWN if changes else REFUSED, reason=TOO_LARGE, detail=len(frame))
            frame = encode_answer(Answer(answer.number, instead, answer.leader_address))
        if not self._answers:
            asyncio.get_running_loop().call_soon(self._flush)
        self._answers.append(frame)

    def _flush(self) -> None:
        if self._closed or not self._answers:
            return
        self._transport.write(b"".join(self._answers))
        self._answers.clear()
        self._read_on()

    def _read_on(self) -> None:
        if self._closed or self._transport.is_closing():
            return
        if self._congested or len(self._waiting) >= self._limits.max_client_requests:
            self._transport.pause_reading()
        else:
            self._transport.resume_reading()
