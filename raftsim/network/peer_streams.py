"""Request-response exchanges with another server's RPC port over asyncio streams: dialing, frames, and proofs."""

import asyncio
from collections import deque
from collections.abc import Callable
from typing import Final

from raftsim.network.dialer import Dialer
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.wire import cluster_key
from raftsim.network.wire.cluster_key import ClusterKey, is_challenge
from raftsim.network.wire.frames import HEADER_BYTES, FrameDecoder
from raftsim.network.wire.refusal import encode_refusal, unpack_unless_refused
from raftsim.raft.errors import ProtocolViolation

_READ_BYTES: Final = 64 << 10


class NoResponse(ProtocolViolation):
    """Raised when the other side closes the connection instead of sending the expected frame."""


async def dial(
    host: str, port: int, tls: TlsPorts | None, dialer: Dialer, timeout_s: float, *, any_region: bool = False
) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Open a connection. Raises OSError, but a failed TLS handshake raises TlsError on the first read instead.

    See `TlsPorts.dial_peer` for `any_region`.
    """
    loop = asyncio.get_running_loop()
    reader = asyncio.StreamReader(loop=loop)
    protocol = asyncio.StreamReaderProtocol(reader, loop=loop)
    tls_layer = None if tls is None else tls.dial_peer(protocol, refusal=encode_refusal, any_region=any_region)
    async with dialer.dial(tls_layer or protocol, host, port, timeout_s) as transport:
        return reader, asyncio.StreamWriter(tls_layer or transport, protocol, reader, loop)


class FrameReader:
    """Reads frames from a stream. Raises TimeoutError if nothing arrives for `silence_s`."""

    def __init__(self, reader: asyncio.StreamReader, max_frame_bytes: int, silence_s: float | None = None) -> None:
        self._reader = reader
        self._frames = FrameDecoder(max_frame_bytes)
        self._silence_s = silence_s
        self._payloads: deque[bytes] = deque()

    async def next(self) -> bytes | None:
        """Return the next frame's payload, or None at EOF. Raises ProtocolViolation if the frame is too large."""
        while not self._payloads:
            async with asyncio.timeout(self._silence_s):
                data = await self._reader.read(_READ_BYTES)
            if not data:
                return None
            self._payloads.extend(self._frames.feed(data))
        return self._payloads.popleft()

    async def expect(self) -> bytes:
        """Like `next`, but raise NoResponse at EOF."""
        payload = await self.next()
        if payload is None:
            raise NoResponse("the peer closed the connection without responding")
        return payload


async def exchange(frames: FrameReader, writer: asyncio.StreamWriter, request: bytes, key: ClusterKey) -> bytes:
    """Send the `request` frame and return the response payload, once both servers have proved that they have the key.

    Raises ProtocolViolation if the other server rejects the request, or if its key is missing or different.
    """
    key.require_open()
    writer.write(request)
    first_payload = await frames.expect()
    if not is_challenge(first_payload):
        key.demand(b"")
        return first_payload
    messages = request[HEADER_BYTES:], first_payload
    writer.write(key.proof(cluster_key.REQUESTER, *messages))
    response = await frames.expect()
    unpack_unless_refused(response)
    key.check(await frames.expect(), cluster_key.RESPONDER, *messages, response)
    return response


def require_certificate(
    transport: asyncio.BaseTransport, tls: TlsPorts | None, write: Callable[[bytes], None], region: str = ""
) -> None:
    """Raise ProtocolViolation unless the other side has a server certificate for `region` (by default, this region).

    Call this before acting on its message.
    """
    reason = tls.certificate_error(transport.get_extra_info("peercert") or {}, region) if tls is not None else ""
    if reason:
        write(encode_refusal(reason))
        raise ProtocolViolation(reason)
