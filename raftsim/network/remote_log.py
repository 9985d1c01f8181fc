"""Streams a server's log to another server, on behalf of a client there. Defines both ends and their messages.

Every frame after the first contains the text of the lines logged during one time window, and is empty if there were
none.
"""

import asyncio
from collections.abc import AsyncGenerator
from dataclasses import dataclass, replace
from typing import Final, Protocol

from raftsim.network.addresses import endpoint
from raftsim.network.dialer import Dialer
from raftsim.network.discovery_request import CONNECT_S
from raftsim.network.peer_streams import FrameReader, dial, exchange
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.wire.cluster_key import NO_KEY, ClusterKey
from raftsim.network.wire.frames import frame
from raftsim.network.wire.packing import after_magic, pack
from raftsim.network.wire.records import DATA, FLAG, TEXT, Family, Form, one_of
from raftsim.network.wire.refusal import unpack_unless_refused
from raftsim.raft.errors import ProtocolViolation

LOG_MAGIC: Final = "raftsim-log"
LEVELS: Final = ("TRACE", "DEBUG", "INFO", "WARN", "ERROR")
WINDOW_S: Final = 0.2  # length of each window
MAX_LINES_BYTES: Final = 4 << 20  # maximum size of the lines in one window
SILENT_S: Final = 10.0  # maximum gap between frames before the connection is closed
# Maximum amount of unread output. Further lines stay in the log subscription's buffer, which is also bounded.
_MAX_UNREAD_BYTES: Final = 256 << 10


class LogTap(Protocol):
    """A subscription to this server's log, for a single reader."""

    def take(self) -> bytes:
        """Return the newline-terminated lines logged since the last call.

        If any lines were dropped, the last line says how many.
        """

    def close(self) -> None:
        """Unsubscribe from the log."""


@dataclass(frozen=True, slots=True)
class LogRequest:
    """A request to stream a server's log.

    `level` is the lowest of LEVELS to include, and `location` adds the source file and line number. See
    `wire/cluster_key.py` for `nonce`.
    """

    cluster_id: str
    level: str
    as_json: bool
    location: bool
    nonce: bytes = b""


_LEVEL: Final = one_of("a log level", *LEVELS)
_LOG_REQUEST: Final = Family[LogRequest](
    "a log request", Form(1, LogRequest, TEXT, _LEVEL, FLAG, FLAG, DATA, later=(b"",))
)
STREAM_START: Final = frame(pack((LOG_MAGIC, 1)))


def encode_log_request(request: LogRequest) -> bytes:
    """Encode the request as a complete frame."""
    return frame(pack((LOG_MAGIC, *_LOG_REQUEST.to_plain(request))))


def decode_log_request(payload: bytes) -> LogRequest | None:
    """Decode a log request, or return None for any other message. Raises ProtocolViolation if it's malformed."""
    plain = after_magic(payload, LOG_MAGIC)
    return None if plain is None else _LOG_REQUEST.from_plain(plain)


def check_stream_start(payload: bytes) -> None:
    """Check the first frame of the response. Raises ProtocolViolation if the server rejected the request."""
    if frame(payload) != STREAM_START:
        unpack_unless_refused(payload)
        raise ProtocolViolation("the peer didn't start streaming its log")


class LogLink:
    """The sending end of a log stream. `first_frames` is written first. Call `closed` when the connection closes."""

    def __init__(self, transport: asyncio.Transport, tap: LogTap, first_frames: bytes = STREAM_START) -> None:
        self._transport = transport
        self._tap = tap
        self._loop = asyncio.get_running_loop()
        self._timer = self._loop.call_later(WINDOW_S, self._send_window)
        transport.write(first_frames)

    def closed(self) -> None:
        self._timer.cancel()
        self._tap.close()

    def _send_window(self) -> None:
        if self._transport.get_write_buffer_size() < _MAX_UNREAD_BYTES:
            self._transport.write(frame(self._tap.take()))
        self._timer = self._loop.call_later(WINDOW_S, self._send_window)


async def follow_log(
    address: str, request: LogRequest, tls: TlsPorts | None, key: ClusterKey = NO_KEY, dialer: Dialer | None = None
) -> AsyncGenerator[bytes]:
    """Yield log lines from the server at `address` until the stream ends.

    The first item is b"", which signals that the server accepted the request. Raises OSError if the server is
    unreachable or stops sending, and ProtocolViolation if it rejects the request.
    """
    reader, writer = await dial(*endpoint(address), tls, dialer or Dialer(), CONNECT_S)
    try:
        frames = FrameReader(reader, MAX_LINES_BYTES, SILENT_S)
        check_stream_start(await exchange(frames, writer, encode_log_request(replace(request, nonce=key.nonce())), key))
        yield b""
        while (lines := await frames.next()) is not None:
            yield lines
    finally:
        writer.transport.abort()
