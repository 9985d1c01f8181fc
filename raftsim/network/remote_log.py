"""Streams a server's log to another server whose client is following it. Has both ends and their messages.

Every frame after the first holds the lines of one window of time as text; it is empty if there were none.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator
from dataclasses import dataclass, replace
from typing import Final, Protocol

from raftsim.network.addresses import endpoint
from raftsim.network.discovery_request import CONNECT_S
from raftsim.network.peer_streams import FrameReader, ask, dial
from raftsim.network.tls.ports import TlsPorts
from raftsim.network.wire.cluster_key import NO_KEY, ClusterKey
from raftsim.network.wire.frames import frame
from raftsim.network.wire.packing import after_magic, pack
from raftsim.network.wire.records import DATA, FLAG, TEXT, Family, Form, one_of
from raftsim.network.wire.refusal import unrefused
from raftsim.raft.errors import ProtocolViolation

LOG_MAGIC: Final = "raftsim-log"
LEVELS: Final = ("TRACE", "DEBUG", "INFO", "WARN", "ERROR")
WINDOW_S: Final = 0.2  # the length of a window
MAX_LINES_BYTES: Final = 4 << 20  # the limit for the lines of a window
SILENT_S: Final = 10.0  # without a frame for so long, the connection is closed
_MAX_UNREAD_BYTES: Final = 256 << 10  # above this, lines stay in the tap, whose buffer is limited, too


class LogTap(Protocol):
    """The log of this server for one follower."""

    def take(self) -> bytes:
        """The lines since the last call, each with its newline. If lines were dropped, the last one tells how many."""

    def close(self) -> None:
        """Stop following."""


@dataclass(frozen=True, slots=True)
class LogWanted:
    """The request. `level` is the lowest of LEVELS that is wanted; `location`: with the source file and line.

    `nonce`: see `cluster_key.py`.
    """

    cluster_id: str
    level: str
    as_json: bool
    location: bool
    nonce: bytes = b""


_LEVEL: Final = one_of("a level of the log", *LEVELS)
_WANTED: Final = Family[LogWanted](
    "a question for the log", Form(1, LogWanted, TEXT, _LEVEL, FLAG, FLAG, DATA, later=(b"",))
)
LOG_BEGINS: Final = frame(pack((LOG_MAGIC, 1)))


def encode_wanted(wanted: LogWanted) -> bytes:
    """The request as a whole frame."""
    return frame(pack((LOG_MAGIC, *_WANTED.to_plain(wanted))))


def decode_wanted(payload: bytes) -> LogWanted | None:
    """The request, or None if the frame is another message. Raises ProtocolViolation for a malformed request."""
    plain = after_magic(payload, LOG_MAGIC)
    return None if plain is None else _WANTED.from_plain(plain)


def check_begins(payload: bytes) -> None:
    """Check the first frame of the answer. Raises ProtocolViolation when the server refuses."""
    if frame(payload) != LOG_BEGINS:
        unrefused(payload)
        raise ProtocolViolation("it does not tell its log")


class LogLink:
    """The sending end. `begins`: the first frames. Call `closed` when the connection has ended."""

    def __init__(self, transport: asyncio.Transport, tap: LogTap, begins: bytes = LOG_BEGINS) -> None:
        self._transport = transport
        self._tap = tap
        self._loop = asyncio.get_running_loop()
        self._timer = self._loop.call_later(WINDOW_S, self._tell)
        transport.write(begins)

    def closed(self) -> None:
        self._timer.cancel()
        self._tap.close()

    def _tell(self) -> None:
        if self._transport.get_write_buffer_size() < _MAX_UNREAD_BYTES:
            self._transport.write(frame(self._tap.take()))
        self._timer = self._loop.call_later(WINDOW_S, self._tell)


async def follow_log(
    address: str, wanted: LogWanted, tls: TlsPorts | None, key: ClusterKey = NO_KEY
) -> AsyncGenerator[bytes, None]:
    """Yields the log lines of the server at `address` until it ends, first b"" when it has accepted the request.

    Raises OSError when the server cannot be reached or falls silent, and ProtocolViolation when it refuses.
    """
    async with asyncio.timeout(CONNECT_S):
        reader, writer = await dial(*endpoint(address), tls)
    try:
        frames = FrameReader(reader, MAX_LINES_BYTES, SILENT_S)
        check_begins(await ask(frames, writer, encode_wanted(replace(wanted, nonce=key.nonce())), key))
        yield b""
        while (lines := await frames.next()) is not None:
            yield lines
    finally:
        writer.transport.abort()
