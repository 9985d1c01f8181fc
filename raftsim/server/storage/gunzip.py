"""Streaming gzip decompression that uses bounded memory, even for a malicious file."""

import zlib
from typing import BinaryIO, Final

from raftsim.server.storage.archive_meta import ArchiveError

_GZIP: Final = 31  # zlib's wbits for the gzip format
_READ_BYTES: Final = 64 << 10
_MAGIC: Final = b"\x1f\x8b\x08"
_HEADER_BYTES: Final = 10
UNEXPECTED_EOF: Final = "unexpected EOF"


class CorruptData(Exception):
    """The compressed data is corrupt. The message gives the reason."""


class Gunzip:
    """Decompresses `file`, starting at its current position."""

    def __init__(self, file: BinaryIO) -> None:
        """Check the header. Raises ArchiveError if the file isn't in gzip format."""
        self._file = file
        self._input = file.read(_READ_BYTES)
        self._between_members = False  # true between gzip members, since a file can have several
        self._stream = zlib.decompressobj(_GZIP)
        if not self._input:
            raise ArchiveError("failed to decompress snapshot: EOF")
        if not self._input.startswith(_MAGIC[: len(self._input)]):
            raise ArchiveError("failed to decompress snapshot: gzip: invalid header")
        if len(self._input) < _HEADER_BYTES:
            raise ArchiveError(f"failed to decompress snapshot: {UNEXPECTED_EOF}")

    def read(self, size: int) -> bytes:
        """Return the next `size` bytes, or fewer at the end of the data. Raises CorruptData."""
        pieces = []
        remaining = size
        while remaining and (piece := self._read_some(remaining)):
            pieces.append(piece)
            remaining -= len(piece)
        return b"".join(pieces)

    def _read_some(self, max_bytes: int) -> bytes:
        """Return between 1 and `max_bytes` bytes, or b"" at the end of the data."""
        while True:
            if not self._input:
                self._input = self._file.read(_READ_BYTES)
            if self._between_members:
                if not self._input:
                    return b""
                self._stream = zlib.decompressobj(_GZIP)
                self._between_members = False
            at_end = not self._input
            try:
                piece = self._stream.decompress(self._input, max_bytes)
            except zlib.error as error:
                raise CorruptData(_go_text(str(error))) from None
            self._between_members = self._stream.eof
            self._input = self._stream.unused_data if self._between_members else self._stream.unconsumed_tail
            if piece:
                return piece
            if at_end and not self._between_members:
                raise CorruptData(UNEXPECTED_EOF)


def _go_text(error: str) -> str:
    if "header" in error:
        return "gzip: invalid header"
    return "gzip: invalid checksum" if "check" in error else "flate: corrupt input"
