"""Encode and decode calls to one unary gRPC method on one connection, using a minimal subset of cleartext HTTP/2.

The load generator shares a machine with the servers, and a call through grpcio takes ten times as much CPU time. To
keep calls cheap, every call after the first sends the same six bytes of headers, using the dynamic table from RFC 7541.
The decoder doesn't parse the status, because a server sends a message if and only if the status is OK.
"""

import struct
from collections.abc import Iterable, Sequence

MAX_CALLS = 64  # The limit on concurrent calls. At 300 bytes each, they fit in the initial flow-control window.

_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
# Frame types and flags, from RFC 9113, section 6
_DATA = 0
_HEADERS = 1
_RST_STREAM = 3
_SETTINGS = 4
_PING = 6
_GOAWAY = 7
_WINDOW_UPDATE = 8
_END_STREAM = 1
_ACK = 1
_END_HEADERS = 4
_HEAD_BYTES = 9
_FIRST_WINDOW_BYTES = 65_535
_MAX_WINDOW_BYTES = (1 << 31) - 1
_POST, _SCHEME_HTTP = b"\x83", b"\x86"  # indexes into the static table
_INDEXED_HEADERS = (
    _POST + _SCHEME_HTTP + b"\xc1\xc0\xbf\xbe"
)  # The first call adds the last four headers to the dynamic table.


class Calls:
    """A codec for calls to the method at `path`, which has the form `/package.Service/Method`.

    A call is identified by the index of its request in `messages`.
    """

    def __init__(self, path: str, authority: str, messages: Sequence[bytes]) -> None:
        self._bodies = [b"\0" + struct.pack(">I", len(message)) + message for message in messages]
        names = ((b"\x44", path), (b"\x41", authority), (b"\x5f", "application/grpc"), (b"\x40\x02te", "trailers"))
        self._block = _POST + _SCHEME_HTTP + b"".join(name + _string(text) for name, text in names)
        self._stream = 1
        self._running: dict[int, int] = {}  # maps each stream to its request index
        self._with_message: set[int] = set()
        self._window = _FIRST_WINDOW_BYTES
        self._data = b""

    def hello(self) -> bytes:
        """Return the connection preface. It opens the maximum window so that responses don't need window updates."""
        increment = struct.pack(">I", _MAX_WINDOW_BYTES - _FIRST_WINDOW_BYTES)
        return _PREFACE + _frame(_SETTINGS, 0, 0, b"") + _frame(_WINDOW_UPDATE, 0, 0, increment)

    def begin(self, numbers: Iterable[int]) -> bytes:
        """Encode calls for the requests at `numbers`. Raises ValueError if they exceed the server's window."""
        frames = []
        for number in numbers:
            body = self._bodies[number]
            frames.append(_frame(_HEADERS, _END_HEADERS, self._stream, self._block))
            frames.append(_frame(_DATA, _END_STREAM, self._stream, body))
            self._running[self._stream] = number
            self._window -= len(body)
            self._stream += 2
            self._block = _INDEXED_HEADERS
        if self._window < 0:
            raise ValueError("the requests exceed the server's flow-control window")
        return b"".join(frames)

    def feed(self, data: bytes) -> tuple[list[tuple[int, bool]], bytes]:
        """Decode received bytes.

        Returns (index, success) for each completed call, and any bytes that must be sent back immediately. Raises
        ValueError if the server closes the connection.
        """
        data = self._data + data
        completed: list[tuple[int, bool]] = []
        reply = b""
        offset = 0
        while len(data) >= offset + _HEAD_BYTES:
            length = int.from_bytes(data[offset : offset + 3])
            end = offset + _HEAD_BYTES + length
            if len(data) < end:
                break
            kind, flags = data[offset + 3], data[offset + 4]
            stream = int.from_bytes(data[offset + 5 : offset + _HEAD_BYTES])
            if kind in {_DATA, _HEADERS}:
                if kind == _DATA and length:
                    self._with_message.add(stream)
                if flags & _END_STREAM:
                    completed.append(self._end(stream))
            elif kind == _RST_STREAM and stream in self._running:
                completed.append((self._end(stream)[0], False))
            else:
                reply += self._control(kind, flags, stream, data[offset + _HEAD_BYTES : end])
            offset = end
        self._data = data[offset:]
        return completed, reply

    def _end(self, stream: int) -> tuple[int, bool]:
        succeeded = stream in self._with_message
        self._with_message.discard(stream)
        return self._running.pop(stream), succeeded

    def _control(self, kind: int, flags: int, stream: int, payload: bytes) -> bytes:
        if kind == _GOAWAY:
            raise ValueError(f"the server closed the connection: {payload[8:].decode(errors='replace')}")
        if kind == _WINDOW_UPDATE and stream == 0:
            self._window += int.from_bytes(payload)
        if kind == _SETTINGS and not flags & _ACK:
            return _frame(_SETTINGS, _ACK, 0, b"")
        if kind == _PING and not flags & _ACK:
            return _frame(_PING, _ACK, 0, payload)
        return b""


def field(number: int, data: bytes) -> bytes:
    """Encode a protobuf field of type bytes. `number` must be at most 15."""
    length, size = b"", len(data)
    while size > 0x7F:
        length, size = length + bytes([size & 0x7F | 0x80]), size >> 7
    return bytes([number << 3 | 2]) + length + bytes([size]) + data


def _frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload


def _string(text: str) -> bytes:
    assert len(text) < 0x7F, text
    return bytes([len(text)]) + text.encode()
