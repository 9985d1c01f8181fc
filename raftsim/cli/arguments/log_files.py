"""Distinguishes server logs from traces and scenarios."""

import os
import zlib
from collections.abc import Iterator, Sequence
from io import BufferedReader
from typing import Final, cast

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.ops.logs.reading.json_documents import is_document
from raftsim.ops.logs.reading.parsed_line import ParsedLine
from raftsim.trace.file import open_decompressed

_HEAD_BYTES: Final = 1 << 16
_HEAD_LINES: Final = 100


def _read_head(path: str) -> bytes:
    """Return the first bytes of a regular file.

    Returns nothing for a pipe, because a pipe can only be read once.
    """
    try:
        if os.path.isfile(path):
            with open_decompressed(path) as file:
                # Unlike read, this also works if the file is truncated.
                return cast("BufferedReader", file).read1(_HEAD_BYTES)
    except OSError, EOFError, zlib.error:
        pass  # The trace reader reports this error later.
    return b""


def _parse_head(text: str) -> Iterator[ParsedLine]:
    # The parser loads data files, which take time and aren't available in a browser.
    from raftsim.ops.logs.reading.parse_line import parse_line  # noqa: PLC0415

    return map(parse_line, text.split("\n")[:_HEAD_LINES])


def are_logs(paths: Sequence[str]) -> bool:
    """Return whether the files should be read as logs. That's the case unless the first one is missing or a trace."""
    if paths[0] == "-" or (os.path.exists(paths[0]) and not os.path.isfile(paths[0])):
        return True
    head = next(filter(None, map(_read_head, paths)), b"").lstrip()
    if not head:
        return os.path.isfile(paths[0]) and not os.path.getsize(paths[0])
    first_line = head.partition(b"\n")[0]
    if not first_line.startswith(b"{"):
        return True
    text = head.decode(errors="replace")
    lines = _parse_head(text)
    return b'"schema"' not in first_line and (is_document(text) or any(line.timestamp or line.level for line in lines))


def reject_log(path: str) -> None:
    """Raise a Failure that suggests the right command if `path` is a server log."""
    if not os.path.isfile(path) or path.endswith((".yaml", ".yml")):
        return
    lines = _parse_head(_read_head(path).decode(errors="replace"))
    if any(line.timestamp and line.level for line in lines):
        raise Failure(f"{path} is a server log. To analyze it, run: raftsim explain {path}", code=BAD_INPUT)
