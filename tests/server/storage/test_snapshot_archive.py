"""Tests of archives: the exact bytes that are written, and the refusal of invalid ones."""

import gzip
import io
import json
import tarfile
from base64 import b64decode
from hashlib import sha256

import msgpack
import pytest

from raftsim.machine.base import run_to_completion
from raftsim.raft.config import Config, Server
from raftsim.raft.log import SnapshotMeta
from raftsim.server.storage import snapshot_archive
from raftsim.server.storage.archive_meta import ArchiveError, Meta
from raftsim.server.storage.snapshot_archive import META, STATE, SUMS, write_archive
from tests.server.storage.craft import archive, members, meta, packed, sums

NOW_NS = 1_767_323_045_678_000_000
SERVERS = (Server("a", "127.0.0.1:1"), Server("b", "127.0.0.1:2"))
TAKEN = SnapshotMeta(41, 3, Config(voters=("a",), learners=("b",), servers=SERVERS), 7)
LIMIT = 8 << 20
READING = "failed to read snapshot file: failed reading snapshot: "
TRUNCATED = f"{READING}unexpected EOF"
INTEGRITY = "failed to read snapshot file: failed checking integrity of snapshot: "


def written(*parts: bytes) -> tuple[bytes, bytes]:
    file = io.BytesIO()
    digest = run_to_completion(write_archive(file, TAKEN, iter(parts), NOW_NS, "h"))
    return file.getvalue(), digest


def checked(data: bytes, limit: int = LIMIT) -> Meta:
    found, size = run_to_completion(snapshot_archive.check_archive(io.BytesIO(data), limit))
    found.check(size)
    return found


def refused(data: bytes, limit: int = LIMIT) -> str:
    with pytest.raises(ArchiveError) as caught:
        checked(data, limit)
    return str(caught.value)


def test_archive_layout_and_checksums() -> None:
    data, digest = written(b"some", b"state")
    assert digest == sha256(data).digest()
    found = members(data)
    assert list(found) == [META, STATE, SUMS]
    # Nomad's command wants a map first. The type after it is unknown to Nomad, which would restore an empty state else.
    assert found[STATE] == msgpack.packb({"Raftsim": None}) + b"\xff\xc6\x00\x00\x00\x09somestate"
    assert found[SUMS] == sums((META, found[META]), (STATE, found[STATE]))
    assert found[META].endswith(b"}\n")
    document = json.loads(found[META])
    assert msgpack.unpackb(b64decode(document.pop("Peers"))) == ["127.0.0.1:1"]
    assert list(document.items()) == [
        ("Version", 2),  # Nomad restores 0 and 1. It would fail in the middle of this state, and never start again
        ("ID", "3-41-1767323045678"),
        ("Index", 41),
        ("Term", 3),
        (
            "Configuration",
            {
                "Servers": [
                    {"Suffrage": 0, "ID": "a", "Address": "127.0.0.1:1"},
                    {"Suffrage": 1, "ID": "b", "Address": "127.0.0.1:2"},
                ]
            },
        ),
        ("ConfigurationIndex", 7),
        ("Size", len(found[STATE])),
        ("HistoryID", "h"),
    ]


@pytest.mark.parametrize("parts", [[], [b"x"], [b"y" * 512], [b"z" * (1 << 20), b"z" * 700_000]])
def test_archive_round_trip(parts: list[bytes]) -> None:
    data, _ = written(*parts)
    found = checked(data)
    assert (found.version, found.index, found.term) == (2, 41, 3)
    pieces = list(snapshot_archive.archived_state(io.BytesIO(data)))
    assert b"".join(pieces) == b"".join(parts)
    assert all(len(piece) <= snapshot_archive.PIECE_BYTES for piece in pieces)


def test_any_file_order_and_multi_member_gzip_are_accepted() -> None:
    described = meta()
    files = [(SUMS, sums((STATE, b"state"), (META, described))), (STATE, b"state"), (META, described)]
    assert checked(packed(files)).index == 9
    plain = gzip.decompress(archive())
    assert checked(gzip.compress(plain[:700]) + gzip.compress(plain[700:])).index == 9


GOOD = meta()
VALID = [(META, GOOD), (STATE, b"state"), (SUMS, sums((META, GOOD), (STATE, b"state")))]
INVALID = [
    (b"", "failed to decompress snapshot: EOF"),
    (b"this is no gzip", "failed to decompress snapshot: gzip: invalid header"),
    (archive()[:5], "failed to decompress snapshot: unexpected EOF"),
    (archive()[:12], TRUNCATED),
    (gzip.compress(b"junk" * 400), f"{READING}archive/tar: invalid tar header"),
    (packed([("other", b"x"), *VALID]), 'failed to read snapshot file: unexpected file "other" in snapshot'),
    (packed([VALID[0], *VALID]), f'failed to read snapshot file: unexpected file "{META}" in snapshot'),
    (packed([(META, b"{nope"), *VALID[1:]]), None),
    (packed([(META, b"[]"), *VALID[1:]]), None),
    (packed([(META, meta(Index=-1)), *VALID[1:]]), None),
    (packed([(META, meta(Size="5")), *VALID[1:]]), None),
    (packed([(META, b"[" * 100_000), *VALID[1:]]), None),
    (packed([VALID[0], (STATE, b"stale"), VALID[2]]), f'{INTEGRITY}hash check failed for "{STATE}"'),
    (packed(VALID[1:]), f'{INTEGRITY}hash check failed for "{META}"'),
    (packed(VALID[:2]), f'{INTEGRITY}file missing for "{META}"'),
    (packed([*VALID[:2], (SUMS, sums((META, GOOD)))]), f'{INTEGRITY}file missing for "{STATE}"'),
    (
        packed([*VALID[:2], (SUMS, sums(("other", GOOD), (STATE, b"state")))]),
        f'{INTEGRITY}list missing hash for "other"',
    ),
    (packed([(SUMS, sums((META, b""), (STATE, b"")))]), None),
    (packed(VALID, after=bytes(1024) + b"more"), "4 unread uncompressed bytes remain"),
    (packed(VALID, after=bytes(100)), TRUNCATED),
    (packed(VALID, after=bytes(512) + b"more"), f"{READING}archive/tar: invalid tar header"),
    (archive(described=meta(Version=9)), "Raft error when restoring snapshot: unsupported snapshot version 9"),
    (
        archive(described=meta(Size=6)),
        "Raft error when restoring snapshot: failed to write snapshot, size didn't match (5 != 6)",
    ),
    (packed([(SUMS, bytes(5000)), *VALID[:2]]), f"{READING}{SUMS} is larger than 4096 bytes"),
    (packed([(META, bytes(2 << 20)), *VALID[1:]]), f"{READING}{META} is larger than 1048576 bytes"),
]


@pytest.mark.parametrize(("data", "text"), INVALID, ids=range(len(INVALID)))
def test_invalid_archive_errors(data: bytes, text: str | None) -> None:
    message = refused(data)
    assert message == text or (
        text is None and message.startswith("failed to read snapshot file: failed to decode snapshot metadata: ")
    )


@pytest.mark.parametrize("depth", [201, 200_000])
def test_deeply_nested_metadata_is_refused_with_the_limit(depth: int) -> None:
    message = refused(archive(described=b"[" * depth + b"]" * depth))
    assert message.endswith("failed to decode snapshot metadata: nested more than 200 levels deep")


def test_truncation_at_any_offset_is_rejected() -> None:
    data = archive(b"state of a few bytes")
    for end in range(len(data)):
        assert "EOF" in refused(data[:end]), end


def test_corrupt_tar_content_is_rejected() -> None:
    """Covers headers, metadata, state and checksums. Bytes that are never read may have any value."""
    plain = gzip.decompress(archive())
    for name in (META.encode(), STATE.encode(), SUMS.encode()):
        start = plain.index(name)
        for place in [start, start + 124, start + 148, start + 156, *range(start + 512, start + 517)]:
            corrupt = plain[:place] + bytes([plain[place] ^ 1]) + plain[place + 1 :]
            refused(gzip.compress(corrupt))


def test_corrupt_gzip_stream_is_rejected() -> None:
    data = archive(bytes(range(256)))
    for place in [*range(3), *range(10, len(data))]:
        with pytest.raises(ArchiveError):
            checked(data[:place] + bytes([data[place] ^ 0x55]) + data[place + 1 :])


def test_decompression_bomb_is_rejected() -> None:
    described = meta(Size=4 << 20)
    data = packed([(META, described), (STATE, bytes(4 << 20)), (SUMS, b"")])
    assert len(data) < 10_000
    assert refused(data, limit=1 << 20) == f"{READING}{STATE} is larger than 1048576 bytes"


def test_trailing_data_scan_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(snapshot_archive, "MAX_TRAILING_BYTES", 1 << 20)
    message = refused(packed(VALID, after=bytes(8 << 20)))
    assert message == "1048576 unread uncompressed bytes remain"


def test_archive_timestamps_are_in_seconds() -> None:
    data, _ = written(b"state")
    assert int.from_bytes(data[4:8], "little") == 1_767_323_045
    with tarfile.open(fileobj=io.BytesIO(data)) as tar:
        assert {member.mtime for member in tar} == {1_767_323_045}


def test_archive_ends_with_two_zero_blocks() -> None:
    data, _ = written(b"state")
    assert gzip.decompress(data)[6 * 512 :] == bytes(1024)  # each file has a header and one block


def test_state_size_limit_is_inclusive() -> None:
    assert checked(archive(b"state"), limit=5).size == 5
    assert "larger than 4 bytes" in refused(archive(b"state"), limit=4)


def test_legacy_state_is_read_after_large_member(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(snapshot_archive, "PIECE_BYTES", 20)
    data = archive(b"state" * 10)
    assert checked(data).size == 50
    assert b"".join(snapshot_archive.archived_state(io.BytesIO(data))) == b"state" * 10


@pytest.mark.parametrize(("kind", "size"), [(tarfile.SYMTYPE, 0), (tarfile.DIRTYPE, 0), (tarfile.REGTYPE, -1)])
def test_irregular_member_is_rejected(kind: bytes, size: int) -> None:
    member = tarfile.TarInfo(STATE)
    member.type, member.size = kind, size
    assert f'unexpected file "{STATE}"' in refused(gzip.compress(member.tobuf(tarfile.GNU_FORMAT)))


def test_empty_member_with_legacy_file_type_is_accepted() -> None:
    member = tarfile.TarInfo(STATE)
    member.type = tarfile.AREGTYPE
    described = meta(Size=0)
    files = [(META, described), (SUMS, sums((META, described), (STATE, b"")))]
    assert checked(packed(files, after=member.tobuf())).size == 0


@pytest.mark.parametrize("length", [511, 512, 520, 1023])
def test_truncated_tar_in_valid_gzip_is_rejected(length: int) -> None:
    assert refused(gzip.compress(gzip.decompress(archive())[:length])) == TRUNCATED


def test_read_meta_accepts_largest_metadata_without_state() -> None:
    assert snapshot_archive.read_meta(io.BytesIO(packed([(META, GOOD.ljust(1 << 20))]))).index == 9


@pytest.mark.parametrize(
    "files",
    [[], [(STATE, GOOD)], [(SUMS, GOOD)], [(META, GOOD.ljust((1 << 20) + 1))]],
    ids=["empty", "state first", "checksums first", "too large"],
)
def test_read_meta_requires_valid_first_member(files: list[tuple[str, bytes]]) -> None:
    with pytest.raises(ArchiveError, match="doesn't start with"):
        snapshot_archive.read_meta(io.BytesIO(packed(files)))
