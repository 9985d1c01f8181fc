"""Write files whose names raftsim chose, such as a report's data, without replacing anyone else's.

Such a file is only replaced if it starts the way that raftsim's files for the same purpose do. That needs no record of
earlier commands, so it also recognizes the files of earlier releases, and files that were moved.
"""

import errno
import re
import zlib
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

_HEAD_BYTES: Final = 8192
_GZIP_WINDOW: Final = zlib.MAX_WBITS | 16


class FileKind(NamedTuple):
    """The files that raftsim writes for one purpose. `start` is a regular expression for their first bytes."""

    label: str
    start: bytes

    def is_at(self, path: Path) -> bool:
        """Return whether `path` is a readable file of this kind, which may be compressed."""
        with suppress(OSError):
            if path.is_file():  # Reading a pipe could block.
                with path.open("rb") as file:
                    head = file.read(_HEAD_BYTES)
                with suppress(zlib.error):
                    head = zlib.decompressobj(_GZIP_WINDOW).decompress(head, _HEAD_BYTES)
                return re.match(self.start, head.replace(b"\r\n", b"\n"), re.DOTALL) is not None
        return False

    def check(self, path: Path) -> None:
        """Raise FileExistsError if replacing `path` would lose anything but an earlier file of this kind."""
        is_empty = path.is_file() and path.stat().st_size == 0  # A write failed, for example on a full disk.
        if path.exists() and not is_empty and not self.is_at(path):
            reason = f"it already exists, and isn't raftsim's {self.label}. Move it, or choose another name"
            raise FileExistsError(errno.EEXIST, reason, str(path))

    def write(self, path: Path, text: str) -> None:
        """Write a file of this kind, if `check` allows it. Raises OSError."""
        self.check(path)
        path.write_text(text, encoding="utf-8", errors="backslashreplace")


def json_start(schema: str, *, indent: int | None = None) -> bytes:
    """Return the `start` of a JSON file whose first key is `schema`, in any version. `schema` is a regular expression.

    The indentation tells a file apart from the same data that a user saved from a command's `-json` output.
    """
    gap = "" if indent is None else "\n" + " " * indent
    return rf'\{{{gap}"schema": ?"raftsim\.(?:{schema})/'.encode()
