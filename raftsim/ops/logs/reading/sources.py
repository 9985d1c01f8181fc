"""Find the text files in a path, which can be a file, a pipe, a directory, or an archive.

Formats are recognized by their contents, so names don't matter. Archives are read as streams and never extracted.
"""

import bz2
import gzip
import lzma
import os
import tarfile
import zipfile
import zlib
from codecs import BOM_UTF8, BOM_UTF16_BE, BOM_UTF16_LE
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from io import BufferedReader, RawIOBase
from tempfile import TemporaryFile
from typing import IO, TYPE_CHECKING, Final, NamedTuple

from raftsim.base.input import LimitExceeded
from raftsim.base.input.expansion import ExpansionBudget
from raftsim.base.input.size import SizeBudget

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

STDIN: Final = "-"
BINARY: Final = "it's binary, not a raftsim trace or a log. If it's text, save it as UTF-8"
MAX_FILES: Final = 10_000  # in one directory tree or archive
MAX_NESTING: Final = 6  # Both compression and archiving count, so a .tar.gz file has two levels.
MAX_ZIP_BYTES: Final = 2 << 30  # limits the temporary copy of a zip file that's piped or decompressed
_COPY_BYTES: Final = 1 << 16
_HEAD_BYTES: Final = 4096

_DECOMPRESSORS: Final[dict[bytes, Callable[[IO[bytes]], object]]] = {
    b"\x1f\x8b": gzip.open,
    b"\xfd7zXZ\0": lzma.open,
    b"BZh": bz2.open,
}
_ZIP: Final = (b"PK\x03\x04", b"PK\x05\x06")
_UNSUPPORTED: Final = {
    b"\x28\xb5\x2f\xfd": "zstd isn't supported, so decompress the file first",
    b"7z\xbc\xaf": "7z isn't supported, so extract the archive first",
    b"Rar!": "RAR isn't supported, so extract the archive first",
    b"LPKSHHRH": "it's a binary journal, so export it with 'journalctl --file' first",
    **dict.fromkeys((BOM_UTF16_LE, BOM_UTF16_BE), "UTF-16 isn't supported, so save the file as UTF-8"),
}
_READ_ERRORS: Final = (
    *(OSError, EOFError, ValueError, OverflowError, RuntimeError),
    *(zlib.error, lzma.LZMAError, tarfile.TarError, zipfile.BadZipFile),
)
_CONTROL_BYTES: Final = bytes([*range(1, 8), *range(14, 27), *range(28, 32)])


class Unreadable(Exception):
    """Raised when a file can't be read. The message includes the filename."""


@dataclass(frozen=True, slots=True)
class Source:
    """A text file as a UTF-8 stream. `is_discovered` is true if it was found in a directory or an archive.

    Its reader must charge the records that it finds to `budget`.
    """

    name: str
    stream: IO[bytes]
    is_discovered: bool
    budget: ExpansionBudget = field(default_factory=ExpansionBudget)


class Problem(NamedTuple):
    """The reason that a file was skipped, or read only in part."""

    name: str
    reason: str


def read_sources(path: str, read: Callable[[Source], None]) -> list[Problem]:
    """Call `read` for each text file in `path`, and return the problems. A bad file doesn't affect the others."""
    walk = _Walk(read)
    try:
        if path != STDIN and os.path.isdir(path):
            walk.directory(path)
        else:
            walk.file(path, is_discovered=False)
    except LimitExceeded as limit:
        walk.problems.append(Problem(path, f"{limit}, so the rest was skipped"))
    return walk.problems


class _Walk:
    def __init__(self, read: Callable[[Source], None]) -> None:
        self.problems: list[Problem] = []
        self._read = read
        self._files = 0
        self._budget = ExpansionBudget()
        self._stored = SizeBudget("it")
        self._expanded = SizeBudget("its decompressed data")
        self._max_zip_bytes = MAX_ZIP_BYTES

    def directory(self, path: str) -> None:
        """Read the regular files below `path`. Links to directories aren't followed, so there are no loops."""
        seen = set[str]()
        for directory, subdirectories, names in os.walk(path, onerror=lambda error: self._note(error.filename, error)):
            subdirectories[:] = sorted(name for name in subdirectories if not name.startswith("."))
            for name in sorted(names):
                self._count_file()
                file = os.path.join(directory, name)
                if os.path.isfile(file) and (target := os.path.realpath(file)) not in seen:
                    seen.add(target)
                    self.file(file, is_discovered=True)

    def file(self, path: str, *, is_discovered: bool) -> None:
        with self._noting_errors(path), open(os.dup(0) if path == STDIN else path, "rb") as file:
            self._max_zip_bytes = max(MAX_ZIP_BYTES, os.fstat(file.fileno()).st_size)
            self._content(path, partial(self._read_stored, file), 0, is_discovered=is_discovered)

    def _content(self, name: str, read: Callable[[int], bytes], depth: int, *, is_discovered: bool) -> None:
        if depth > MAX_NESTING:
            raise ValueError(f"archives are nested more than {MAX_NESTING} levels deep")
        head = _read_head(read)
        stream = BufferedReader(_Stream(head, read))
        for magic, decompressor in _DECOMPRESSORS.items():
            if head.startswith(magic):
                with decompressor(stream) as content:  # type: ignore[attr-defined]
                    expanded = partial(self._read_expanded, content.read1)
                    self._content(name, expanded, depth + 1, is_discovered=is_discovered)
                return
        if head.startswith(_ZIP):
            self._zip(name, stream, depth)
        elif head[257:262] == b"ustar":
            self._tar(name, stream, depth)
        elif reason := next((reason for magic, reason in _UNSUPPORTED.items() if head.startswith(magic)), ""):
            raise ValueError(reason)
        elif not _is_binary(head):
            stream.read(len(BOM_UTF8) if head.startswith(BOM_UTF8) else 0)
            self._read(Source(name, stream, is_discovered, self._budget))
        elif not is_discovered or name.endswith(".log"):
            raise ValueError(BINARY)

    def _zip(self, name: str, stream: IO[bytes], depth: int) -> None:
        # A zip file's index is at its end, and `stream` can't seek.
        with TemporaryFile() as copy:
            size = SizeBudget("a piped or nested zip file", self._max_zip_bytes)
            while data := stream.read(_COPY_BYTES):
                copy.write(size.counted(data))
            with zipfile.ZipFile(copy) as archive:
                for member in sorted(archive.infolist(), key=lambda member: member.filename):
                    self._count_file()
                    with self._noting_errors(f"{name}/{member.filename}"):
                        _check_zip_member(member)
                        with archive.open(member) as content:
                            self._member(name, member.filename, content, depth)

    def _tar(self, name: str, stream: IO[bytes], depth: int) -> None:
        with tarfile.open(fileobj=stream, mode="r|") as archive:
            for member in archive:
                self._count_file()
                if member.isfile() and (content := archive.extractfile(member)):
                    with self._noting_errors(f"{name}/{member.name}"):
                        self._member(name, member.name, content, depth)

    def _member(self, archive: str, member: str, content: IO[bytes], depth: int) -> None:
        name = f"{archive}/{member.removeprefix('./')[-300:]}"
        self._content(name, partial(self._read_expanded, content.read), depth + 1, is_discovered=True)

    def _read_stored(self, file: IO[bytes], size: int) -> bytes:
        data = self._stored.counted(file.read(size))
        self._budget.add_stored(len(data))
        return data

    def _read_expanded(self, read: Callable[[int], bytes], size: int) -> bytes:
        data = self._expanded.counted(read(size))
        self._budget.spend_bytes(len(data))
        return data

    def _count_file(self) -> None:
        self._files += 1
        if self._files > MAX_FILES:
            raise LimitExceeded(f"it contains more than {MAX_FILES:,} files")

    @contextmanager
    def _noting_errors(self, name: str) -> Iterator[None]:
        try:
            yield
        except LimitExceeded:  # The limits apply to the whole path, so the other files can't be read either.
            raise
        except MemoryError:  # An xz header can request a dictionary of up to 4 GiB.
            self.problems.append(Problem(name, "there isn't enough memory to read it"))
        except _READ_ERRORS as error:
            self._note(name, error)

    def _note(self, name: str, error: Exception) -> None:
        reason = "it's truncated" if isinstance(error, EOFError) else getattr(error, "strerror", None) or str(error)
        self.problems.append(Problem(name, reason))


def _check_zip_member(member: zipfile.ZipInfo) -> None:
    if member.flag_bits & 1:
        raise ValueError("it's encrypted")
    # The zipfile module decompresses the other methods without a memory limit.
    if member.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
        raise ValueError("its compression method isn't supported, so extract the archive first")


def _read_head(read: Callable[[int], bytes]) -> bytes:
    head = b""
    with suppress(EOFError):  # The next read reports the truncation, after the data has been used.
        while len(head) < tarfile.BLOCKSIZE and (data := read(_HEAD_BYTES)):
            head += data
    return head


def _is_binary(head: bytes) -> bool:
    # Log rotation and power loss can leave a run of zeros in a text file.
    content = head.strip(b"\0")
    control_bytes = len(content) - len(content.translate(None, _CONTROL_BYTES))
    zero_runs = sum(1 for piece in content.split(b"\0")[1:] if piece)
    return control_bytes + zero_runs > 2 + len(content) // 50


class _Stream(RawIOBase):
    """A stream of `head`, followed by whatever `read` returns."""

    def __init__(self, head: bytes, read: Callable[[int], bytes]) -> None:
        self._unread = head
        self._read = read

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int:
        target = memoryview(buffer)
        data = self._unread or self._read(len(target))
        piece, self._unread = data[: len(target)], data[len(target) :]
        target[: len(piece)] = piece
        return len(piece)
