"""The dialing end of a connection between two servers.

The dialer sends a Hello and the acceptor responds with its own. After that, the acceptor sends only urgent messages
(transport.py).
"""

import asyncio
from dataclasses import replace

from raftsim.network.connection import Connection
from raftsim.network.rpc_port import RpcPort
from raftsim.network.wire import cluster_key, refusal
from raftsim.network.wire.frames import HEADER_BYTES
from raftsim.network.wire.handshake import Hello, WrongServer, accept_hello, encode_hello
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.peer_messages import PeerInfo


class Outbound(Connection):
    """The dialing end of a connection. `greeted` resolves to the peer's info, or raises the reason for the failure."""

    def __init__(self, port: RpcPort, peer_id: str) -> None:
        super().__init__(port)
        self._peer_hello: Hello  # set once it's accepted
        self._deliver_urgent = port.deliver_urgent
        self._disk_conflict = port.disk_conflict
        self._is_accepted = False
        self.own_hello = replace(self.own_hello, target=peer_id)
        self.greeted: asyncio.Future[PeerInfo] = asyncio.get_running_loop().create_future()
        self.violation: ProtocolViolation | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self.transport.write(encode_hello(self.own_hello))

    def data_received(self, data: bytes) -> None:
        try:
            for payload in self.frames.feed(data):
                if not self.greeted.done():
                    self._take(payload)
                    continue
                refusal.unpack_unless_refused(payload)
                if not self._is_accepted:
                    raise ProtocolViolation("the peer sent unexpected data after its hello on a one-way link")
                self._deliver_urgent(self._peer_hello, payload)
        except ProtocolViolation as violation:
            self.violation = violation
            if not self.greeted.done():
                # Don't pass on IdentityTaken, which would stop this server. The other side hasn't proved that it has
                # the key yet.
                is_unproved = isinstance(violation, refusal.IdentityTaken)
                self.greeted.set_exception(ProtocolViolation(str(violation)) if is_unproved else violation)
            self.abort()

    def _take(self, payload: bytes) -> None:
        """Handle the peer's Hello, followed by its proof if both servers have a key. Raises ProtocolViolation."""
        if self.hellos:
            self.key.check(payload, cluster_key.ACCEPTOR, *self.hellos)
        else:
            hello = accept_hello(payload, self.own_hello)
            self.key.demand(hello.nonce)
            self._peer_hello = hello
            if self.key.secret and hello.nonce:
                self.hellos = encode_hello(self.own_hello)[HEADER_BYTES:], payload
                return
        if self._peer_hello.info.id != self.own_hello.target:
            raise WrongServer(self.own_hello.target, self._peer_hello)
        if self.hellos:
            self.transport.write(self.key.proof(cluster_key.DIALER, *self.hellos))
        if conflict := self._disk_conflict(self._peer_hello):
            raise ProtocolViolation(conflict)
        self._is_accepted = True
        self.greeted.set_result(self._peer_hello.info)

    def connection_lost(self, error: Exception | None) -> None:
        if not self.greeted.done():
            self.greeted.set_exception(error or ConnectionResetError("connection closed during the handshake"))
        super().connection_lost(error)

    async def close(self) -> None:
        """Close the connection once all data is sent, waiting at most `linger_s`."""
        self.transport.close()
        try:
            async with asyncio.timeout(self.limits.linger_s):
                await self.ended.wait()
        except TimeoutError:
            self.abort()
            await self.ended.wait()
