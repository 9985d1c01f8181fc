"""Dials and listens at RPC ports with asyncio streams, under TLS if the ports use it."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import os
import time
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Final

from raftsim.network.tls.connections import Complain, TlsPorts
from raftsim.network.tls.contexts import TLS_REQUIRED
from raftsim.network.wire import handshake
from raftsim.network.wire.frames import HEADER_BYTES, FrameDecoder, foreign_protocol
from raftsim.network.wire.handshake import ClusterKey, encode_refusal, is_challenge, unrefused
from raftsim.raft.errors import ProtocolViolation

# Limits the warnings about connections that were closed for an error.
#
# Without the limit, anyone who can open connections could fill the disk with log lines.

MAX_LINES: Final = 10
WINDOW_S: Final = 10.0
REPEAT_S: Final = 300.0  # between warnings about the same persistent problem
MAX_PERSISTENT: Final = 64  # persistent problems that are remembered


class ConnectionWarnings:
    """Logs at most MAX_LINES warnings in WINDOW_S. The next window begins with the number of the others."""

    def __init__(self, logger: logging.Logger, now: Callable[[], float] = time.monotonic) -> None:
        self._logger = logger
        self._now = now
        self._window_ends_s = 0.0
        self._lines = 0
        self._kept_back = 0
        self._last_logged_s: dict[str, float] = {}  # by the reason of a persistent problem

    def tell_persistent(self, who: str, why: str) -> None:
        """Log like `tell`, but only once in REPEAT_S for each reason. Use it for problems that recur at every retry."""
        now_s = self._now()
        self._last_logged_s = {reason: at_s for reason, at_s in self._last_logged_s.items() if now_s - at_s < REPEAT_S}
        if why in self._last_logged_s:
            return
        self.tell(who, why)
        if len(self._last_logged_s) < MAX_PERSISTENT:
            self._last_logged_s[why] = now_s

    def tell(self, who: str, why: str) -> None:
        """Log that the connection with `who` was closed, and the reason."""
        now_s = self._now()
        if now_s >= self._window_ends_s:
            if self._kept_back:
                self._logger.warning("closed %d more connections that are not listed here", self._kept_back)
            self._window_ends_s, self._lines, self._kept_back = now_s + WINDOW_S, 0, 0
        if self._lines < MAX_LINES:
            self._lines += 1
            self._logger.warning("closed the connection with %s: %s", who, why)
        else:
            self._kept_back += 1


def stop_listening(server: asyncio.Server) -> None:
    """Stop accepting connections, and close `server` in the next iteration of the event loop.

    If the server closed in the same iteration in which asyncio accepts a connection, asyncio would forget that
    connection: it would stay open and unanswered until the garbage collector finds it.
    """
    loop = server.get_loop()
    with contextlib.suppress(NotImplementedError):  # Windows, which accepts one connection at a time
        for sock in server.sockets:
            loop.remove_reader(sock)
    loop.call_soon(server.close)


_READ_BYTES: Final = 64 << 10
BACKLOG: Final = 512  # connections that the kernel queues until they are accepted


async def dial(
    host: str, port: int, tls: TlsPorts | None, *, any_region: bool = False
) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Open a connection. Raises OSError. A failed TLS handshake raises TlsError at the first read.

    `any_region`: see `TlsPorts.dial_peer`.
    """
    loop = asyncio.get_running_loop()
    reader = asyncio.StreamReader(loop=loop)
    protocol = asyncio.StreamReaderProtocol(reader, loop=loop)
    if tls is None:
        transport, _ = await loop.create_connection(lambda: protocol, host, port)
        return reader, asyncio.StreamWriter(transport, protocol, reader, loop)
    secured = tls.dial_peer(protocol, refusal=encode_refusal, any_region=any_region)
    await loop.create_connection(lambda: secured, host, port)
    return reader, asyncio.StreamWriter(secured, protocol, reader, loop)


class FrameReader:
    """Reads a stream frame by frame. Raises TimeoutError when nothing arrives for `silence_s`."""

    def __init__(self, reader: asyncio.StreamReader, max_frame_bytes: int, silence_s: float | None = None) -> None:
        self._reader = reader
        self._frames = FrameDecoder(max_frame_bytes)
        self._silence_s = silence_s
        self._payloads: deque[bytes] = deque()

    async def next(self) -> bytes | None:
        """The payload of the next frame, None at the end of the stream. Raises ProtocolViolation if it is too long."""
        while not self._payloads:
            async with asyncio.timeout(self._silence_s):
                data = await self._reader.read(_READ_BYTES)
            if not data:
                return None
            self._payloads.extend(self._frames.feed(data))
        return self._payloads.popleft()

    async def expect(self) -> bytes:
        """As `next`; the end of the stream is a ProtocolViolation."""
        payload = await self.next()
        if payload is None:
            raise ProtocolViolation("it ended the connection without a word")
        return payload


async def ask(frames: FrameReader, writer: asyncio.StreamWriter, question: bytes, key: ClusterKey) -> bytes:
    """Send the frame `question`. Returns the payload of the answer, after both servers have proved their key.

    Raises ProtocolViolation when the other server refuses, or has no key or another one.
    """
    writer.write(question)
    first = await frames.expect()
    if not is_challenge(first):
        key.demand(b"")
        return first
    messages = question[HEADER_BYTES:], first
    writer.write(key.proof(handshake.ASKER, *messages))
    answer = await frames.expect()
    unrefused(answer)
    key.check(await frames.expect(), handshake.ANSWERER, *messages, answer)
    return answer


def cannot_listen(error: OSError, whom: str, address: str) -> OSError:
    """`error` with a message for the operator: the address, and the reason without an error number."""
    why = os.strerror(error.errno) if error.errno and error.errno > 0 else str(error)
    return OSError(error.errno, f"cannot listen for {whom} on {address}: {why}")


async def listen(
    connect: Callable[[], asyncio.Protocol],
    host: str,
    port: int,
    tls: TlsPorts | None,
    complain: Complain,
    api_url: str,
) -> asyncio.Server:
    """Listen, and call `connect` for every connection, before its TLS handshake. Raises OSError with a readable text.

    `api_url`: the HTTP API of this server, for clients that took the RPC port for it.
    """

    def accepted() -> asyncio.Protocol:
        if tls is None:
            return connect()
        return tls.accept_peer(connect(), in_the_clear=partial(refuse_cleartext, api_url), complain=complain)

    try:
        return await asyncio.get_running_loop().create_server(accepted, host, port, backlog=BACKLOG)
    except OSError as error:
        raise cannot_listen(error, "peers", f"{host}:{port}") from error


def refuse_cleartext(api_url: str, data: bytes) -> tuple[bytes, str]:
    """The answer to a connection without TLS that began with `data`, and the reason for the log."""
    foreign = foreign_protocol(data)
    if foreign is not None and foreign.requests:
        return foreign.response(api_url), foreign.at_rpc_port(api_url)
    return handshake.NO_CLEARTEXT, TLS_REQUIRED


def demand_certificate(
    transport: asyncio.BaseTransport, tls: TlsPorts | None, write: Callable[[bytes], None], region: str = ""
) -> None:
    """Raise ProtocolViolation unless the other side has the certificate of a server in `region`, by default this one.

    Called before its message has any effect.
    """
    objection = tls.objection(transport.get_extra_info("peercert") or {}, region) if tls is not None else ""
    if objection:
        write(encode_refusal(objection))
        raise ProtocolViolation(objection)
