"""Reading and writing of state archives, in the format of `nomad operator snapshot save`.

A reader validates the entire archive before yielding its state. The contents are untrusted, so names, sizes, and order
can be anything. Memory use is bounded. The decompressed size is also bounded, because a small gzip file can expand to
more than any disk can hold.

A writer works in slices. The metadata includes the size of the state, so the state is written to a temporary file
first.

Nomad's CLI reads the start of `state.bin` as a header, which is a MessagePack map whose unknown keys are skipped. The
header is followed by pairs of a one-byte type and a value. Nomad's `inspect` counts an unknown type, whereas its
`redact` fails on one. Without an unknown type, `redact` would treat the state as empty and delete it.

In archives from release 0.2.0 and earlier, `state.bin` contains only the state.

Source: https://developer.hashicorp.com/nomad/api-docs/operator/snapshot, and archives written by Nomad.
"""

import gzip
from collections.abc import Callable, Generator, Iterator
from hashlib import sha256
from tarfile import BLOCKSIZE, NUL, USTAR_FORMAT, HeaderError, TarInfo
from typing import BinaryIO, Final

from raftsim.raft.log import SnapshotMeta
from raftsim.server.storage.archive_meta import ArchiveError, Meta, describe, parse_meta
from raftsim.server.storage.file_system import OS_FILES, FileSystem
from raftsim.server.storage.gunzip import UNEXPECTED_EOF, CorruptData, Gunzip

META: Final = "meta.json"
STATE: Final = "state.bin"
SUMS: Final = "SHA256SUMS"

PIECE_BYTES: Final = 1 << 20
MAX_META_BYTES: Final = 1 << 20  # an archive with a larger meta.json is rejected
MAX_SUMS_BYTES: Final = 4 << 10  # an archive with a larger SHA256SUMS is rejected
MAX_TRAILING_BYTES: Final = 64 << 20  # maximum number of unexpected trailing bytes to count
_FAILED: Final = "failed to read snapshot file: "
_PLAIN_FILES: Final = (b"0", NUL)

_KEY: Final = b"\x81\xa7Raftsim\xc0\xff\xc6"  # the header, the type, and the first byte of a value of up to 4 GiB
_BEGIN_BYTES: Final = len(_KEY) + 4
_LEVEL: Final = 3  # a fast compression level


def check_archive(file: BinaryIO, max_state_bytes: int) -> Generator[None, None, tuple[Meta, int]]:
    """Validate the archive in `file` from the beginning, in slices. Raises ArchiveError or OSError.

    Return the state's metadata and its actual size (see `Meta.check`).
    """
    sums = {name: sha256() for name in (META, STATE)}
    meta = b""
    checksum_file = b""
    size = 0
    try:
        stream = _open(file)
        for name, member_size in _members(stream):
            if member_size > _size_limit(name, max_state_bytes):
                raise CorruptData(f"{name} is larger than {_size_limit(name, max_state_bytes)} bytes")
            for piece in _content(stream, member_size):
                if name == META:
                    meta += piece
                elif name == SUMS:
                    checksum_file += piece
                if name in sums:
                    sums[name].update(piece)
                yield
            if name == META:
                parse_meta(meta)
            elif name == STATE:
                size += member_size
        _verify_checksums(checksum_file, {name: digest.hexdigest() for name, digest in sums.items()})
        parsed_meta = parse_meta(meta)
        yield from _check_trailing_data(stream)
    except CorruptData as error:
        raise ArchiveError(f"{_FAILED}failed reading snapshot: {error}") from None
    return parsed_meta, size


def read_meta(file: BinaryIO) -> Meta:
    """Return an archive's metadata without reading or validating its state. Raises ArchiveError or OSError."""
    try:
        stream = _open(file)
        name, size = next(_members(stream), ("", 0))
        if name != META or size > MAX_META_BYTES:
            raise CorruptData(f"the archive doesn't start with a valid {META}")
        return parse_meta(b"".join(_content(stream, size)))
    except CorruptData as error:
        raise ArchiveError(f"{_FAILED}failed reading snapshot: {error}") from None


def archived_state(file: BinaryIO) -> Iterator[bytes]:
    """Yield the state from a validated archive, in pieces of up to a megabyte."""
    stream = _open(file)
    for name, size in _members(stream):
        pieces = _content(stream, size)
        first = next(pieces, b"")
        if name == STATE:
            has_header = first.startswith(_KEY)
            yield first[_BEGIN_BYTES:] if has_header else first
            yield from pieces
        else:
            for _ in pieces:
                pass


def _open(file: BinaryIO) -> Gunzip:
    file.seek(0)
    return Gunzip(file)


def _size_limit(name: str, max_state_bytes: int) -> int:
    return {META: MAX_META_BYTES, SUMS: MAX_SUMS_BYTES}.get(name, max_state_bytes)


def _members(stream: Gunzip) -> Iterator[tuple[str, int]]:
    """Yield each file's name and size. The caller must read each file before advancing. Raises CorruptData."""
    seen: set[str] = set()
    while block := stream.read(BLOCKSIZE):
        if len(block) < BLOCKSIZE:
            raise CorruptData(UNEXPECTED_EOF)
        if not block.strip(NUL):
            second = stream.read(BLOCKSIZE)
            if second.strip(NUL):
                raise CorruptData("archive/tar: invalid tar header")
            return
        try:
            member = TarInfo.frombuf(block, "utf-8", "surrogateescape")
        except HeaderError, ValueError:
            raise CorruptData("archive/tar: invalid tar header") from None
        name = member.name.encode("utf-8", "replace").decode()
        if name not in (META, STATE, SUMS) or member.type not in _PLAIN_FILES or name in seen or member.size < 0:
            raise ArchiveError(f'{_FAILED}unexpected file "{name}" in snapshot')
        seen.add(name)
        yield name, member.size


def _content(stream: Gunzip, size: int) -> Iterator[bytes]:
    """Yield the `size` bytes of a file, then skip the padding in its last block. Raises CorruptData."""
    remaining = size
    while remaining:
        piece = stream.read(min(remaining, PIECE_BYTES))
        if not piece:
            raise CorruptData(UNEXPECTED_EOF)
        remaining -= len(piece)
        yield piece
    padding = -size % BLOCKSIZE
    if len(stream.read(padding)) < padding:
        raise CorruptData(UNEXPECTED_EOF)


def _verify_checksums(checksum_file: bytes, digests: dict[str, str]) -> None:
    missing = dict(digests)
    for line in checksum_file.decode("utf-8", "replace").splitlines():
        expected, _, name = line.partition(" ")
        name = name.strip()
        if name not in digests:
            raise _integrity_error(f'list missing hash for "{name}"')
        if expected != digests[name]:
            raise _integrity_error(f'hash check failed for "{name}"')
        missing.pop(name, None)
    for name in missing:
        raise _integrity_error(f'file missing for "{name}"')


def _integrity_error(reason: str) -> ArchiveError:
    return ArchiveError(f"{_FAILED}failed checking integrity of snapshot: {reason}")


def _check_trailing_data(stream: Gunzip) -> Iterator[None]:
    """Reject trailing data. Reading to the end also verifies gzip's own checksum."""
    count = 0
    while count < MAX_TRAILING_BYTES and (piece := stream.read(PIECE_BYTES)):
        count += len(piece)
        yield
    if count:
        raise ArchiveError(f"{count} unread uncompressed bytes remain")


def write_archive(
    file: BinaryIO,
    snapshot: SnapshotMeta,
    state: Iterator[bytes],
    wall_ns: int,
    history_id: str,
    files: FileSystem = OS_FILES,
) -> Generator[None, None, bytes]:
    """Write an archive of `state`, which belongs to `snapshot`. See `write_described`."""
    return write_described(file, lambda size: describe(snapshot, size, wall_ns, history_id), state, wall_ns, files)


def write_described(
    file: BinaryIO, describe: Callable[[int], bytes], state: Iterator[bytes], wall_ns: int, files: FileSystem = OS_FILES
) -> Generator[None, None, bytes]:
    """Write an archive of `state` to `file`, about a megabyte per slice, and return the file's SHA-256.

    `describe` returns the `meta.json` for a state of the given size. `wall_ns` is the current Unix time in nanoseconds.
    The temporary file is created in `files`. Raises OSError.
    """
    with files.temporary_file() as spool:
        spool.write(bytes(_BEGIN_BYTES))
        for part in state:
            spool.write(part)
            yield
        size = spool.tell()
        spool.seek(0)
        spool.write(_KEY + (size - _BEGIN_BYTES).to_bytes(4, "big"))
        spool.seek(0)
        meta = describe(size)
        state_sum = sha256()
        seconds = wall_ns // 10**9
        target = _HashingWriter(file)
        with gzip.GzipFile(fileobj=target, mode="wb", filename="", mtime=seconds, compresslevel=_LEVEL) as stream:
            stream.write(_header(META, len(meta), seconds) + meta + _padding(len(meta)))
            stream.write(_header(STATE, size, seconds))
            while piece := spool.read(PIECE_BYTES):
                stream.write(piece)
                state_sum.update(piece)
                yield
            stream.write(_padding(size))
            sums = f"{sha256(meta).hexdigest()}  {META}\n{state_sum.hexdigest()}  {STATE}\n".encode()
            stream.write(_header(SUMS, len(sums), seconds) + sums + _padding(len(sums)))
            stream.write(NUL * BLOCKSIZE * 2)
        file.flush()
    return target.digest()


def _header(name: str, size: int, seconds: int) -> bytes:
    member = TarInfo(name)
    member.size = size
    member.mode = 0o600
    member.mtime = seconds
    return member.tobuf(USTAR_FORMAT)


def _padding(size: int) -> bytes:
    return NUL * (-size % BLOCKSIZE)


class _HashingWriter:
    """A file wrapper that computes the SHA-256 of everything written to it."""

    def __init__(self, file: BinaryIO) -> None:
        self._file = file
        self._sum = sha256()

    def write(self, data: bytes) -> int:
        self._sum.update(data)
        return self._file.write(data)

    def flush(self) -> None:
        self._file.flush()

    def digest(self) -> bytes:
        return self._sum.digest()
