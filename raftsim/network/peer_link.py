"""The link to one peer: a connection that this server dials, and redials when it breaks."""

import asyncio
import logging
import math
from collections.abc import Callable, Iterator
from random import Random
from typing import Final

from raftsim.base.counts import Recount
from raftsim.network.addresses import endpoint
from raftsim.network.outbound_connection import Outbound
from raftsim.network.rpc_port import RpcPort
from raftsim.network.tls import TlsError
from raftsim.network.wire import refusal
from raftsim.network.wire.refusal import encode_refusal
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.peer_messages import PeerInfo

_DIAL_S: Final = 60.0
logger: Final = logging.getLogger("raftsim.rpc")


class Link:
    """An outbound link to a peer, which starts dialing as soon as it's created.

    - `up` is called each time a connection is established.
    - `lost` is called each time a connection breaks.
    - `refused` is called if the next attempt after a break gets "connection refused", which means that the peer's
      process has exited.
    - `rejected` is called with the reason if either server rejects the other.

    The link is unencrypted unless `port.tls` is set. `task` finishes once the link is closed and cleaned up.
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
        self.sent_bytes = 0  # on the current connection
        self._port = port
        self._limits = port.limits
        self._rng = rng
        self._on_up = up
        self._on_lost = lost
        self._on_refused = refused
        self._on_rejected = rejected
        self._was_up = False  # A connection broke, and it's not yet known whether the peer's process has exited.
        self._loop = asyncio.get_running_loop()
        self._connection: Outbound | None = None  # None while the link is down
        self._queue: list[bytes] = []  # frames from this turn, which are sent together
        self._queued_bytes = 0
        self._redial = asyncio.Event()
        self.task = self._loop.create_task(self._run(), name=f"link to {peer_id}")

    @property
    def up(self) -> bool:
        return self._transport() is not None

    def send(self, frame: bytes, *, held: bool = False) -> bool:
        """Queue `frame` until `flush` or the next event loop iteration, whichever comes first.

        If the frame is `held`, the caller must call `flush`. Return False if the link is down or its buffer is full.
        """
        self.used = True
        transport = self._transport()
        if transport is None:
            return False
        if self._queued_bytes + transport.get_write_buffer_size() + len(frame) > self._limits.max_outgoing_bytes:
            return False
        if not (held or self._queue):
            self._loop.call_soon(self.flush)
        self._queue.append(frame)
        self.sent_bytes += len(frame)
        self._queued_bytes += len(frame)
        return True

    def flush(self) -> None:
        """Send the queued frames now."""
        frames = self._queue
        if frames:
            self._queue = []
            self._queued_bytes = 0
            if (transport := self._transport()) is not None:
                transport.writelines(frames)

    def recount(self) -> Iterator[Recount]:
        yield f"bytes queued for {self.address}", self._queued_bytes, sum(map(len, self._queue))

    def redial(self) -> None:
        """Dial immediately instead of waiting for the next attempt. Call this when the peer is known to be up."""
        self._redial.set()

    def close(self) -> None:
        """Close the link after the queued frames are sent."""
        self.flush()
        self.task.cancel()

    def abort(self) -> None:
        """Close the link immediately."""
        if self._connection is not None:
            self._connection.abort()
        self.task.cancel()

    def _transport(self) -> asyncio.Transport | None:
        connection = self._connection
        return None if connection is None or connection.transport.is_closing() else connection.transport

    async def _run(self) -> None:
        wait_s = self._limits.reconnect_min_s
        last_fast_redial_s = -math.inf
        while True:
            self._redial.clear()
            try:
                await self._run_connection(await self._dial())
                wait_s = self._limits.reconnect_min_s
                now_s = self._loop.time()
                # Rate-limit immediate redials, or a peer that closes every connection right away would cause a busy
                # loop.
                if now_s - last_fast_redial_s >= wait_s:
                    last_fast_redial_s = now_s
                    continue
            except (refusal.OtherCluster, refusal.OldPeer) as error:
                self._port.warnings.warn_persistent(f"{self.peer_id!r} at {self.address}", str(error))
                self._on_rejected(self.peer_id, error)
            except (ProtocolViolation, TlsError) as error:
                self._port.warnings.warn(f"{self.peer_id!r} at {self.address}", str(error))
                self._on_rejected(self.peer_id, error)
            except (OSError, ValueError) as error:
                logger.debug("can't reach %r at %s: %s", self.peer_id, self.address, str(error) or type(error).__name__)
                if self._was_up and isinstance(error, ConnectionRefusedError):
                    self._was_up = False
                    self._on_refused(self.peer_id)
            try:
                # Add jitter, so that servers that disconnected at the same time don't redial at the same time.
                async with asyncio.timeout(wait_s * self._rng.uniform(0.5, 1.0)):
                    await self._redial.wait()
                wait_s = self._limits.reconnect_min_s
            except TimeoutError:
                wait_s = min(2 * wait_s, self._limits.reconnect_max_s)

    async def _dial(self) -> Outbound:
        host, port = endpoint(self.address)
        connection = Outbound(self._port, self.peer_id)
        timeout_s = min(self._limits.handshake_timeout_s, _DIAL_S)
        try:
            async with self._port.dialer.dial(self._wrap_tls(connection), host, port, timeout_s):
                await connection.greeted
        except BaseException:
            connection.greeted.cancel()
            connection.abort()
            raise
        return connection

    def _wrap_tls(self, connection: Outbound) -> asyncio.Protocol:
        return connection if self._port.tls is None else self._port.tls.dial_peer(connection, refusal=encode_refusal)

    async def _run_connection(self, connection: Outbound) -> None:
        """Use an established connection until it closes."""
        logger.info("connected to %r at %s", self.peer_id, self.address)
        self._was_up = False
        self._connection = connection
        self.sent_bytes = 0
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
