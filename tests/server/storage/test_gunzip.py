"""Tests of streaming decompression. The error messages match Go's."""

import gzip
import io

import pytest

from raftsim.server.storage.archive_meta import ArchiveError
from raftsim.server.storage.gunzip import CorruptData, Gunzip

DATA = gzip.compress(b"content", mtime=0)


def test_reads_span_members_including_empty_ones() -> None:
    stream = Gunzip(io.BytesIO(DATA + gzip.compress(b"") + DATA))
    assert [stream.read(size) for size in (0, 1, 8, 9, 1)] == [b"", b"c", b"ontentco", b"ntent", b""]


def test_long_header_is_not_mistaken_for_truncation() -> None:
    with_filename = DATA[:3] + b"\x08" + DATA[4:10] + b"n" * 300_000 + b"\0" + DATA[10:]
    assert Gunzip(io.BytesIO(with_filename)).read(100) == b"content"


def test_truncated_header_is_rejected_on_open() -> None:
    with pytest.raises(ArchiveError, match="unexpected EOF"):
        Gunzip(io.BytesIO(DATA[:9]))


@pytest.mark.parametrize(
    ("data", "reason"),
    [
        (DATA[:10], "unexpected EOF"),
        (DATA + b"trailing bytes", "gzip: invalid header"),
        (DATA[:-8] + bytes(4) + DATA[-4:], "gzip: invalid checksum"),
        (DATA[:10] + b"\xff" * 10, "flate: corrupt input"),
    ],
    ids=["header only", "second header", "checksum", "block type"],
)
def test_corrupt_data_is_rejected_on_read(data: bytes, reason: str) -> None:
    stream = Gunzip(io.BytesIO(data))
    with pytest.raises(CorruptData, match=reason):
        stream.read(100)
