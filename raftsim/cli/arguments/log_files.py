"""Reads server logs for `explain` and `ui`, and distinguishes them from traces and scenarios."""

from __future__ import annotations

import os
import zlib
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.cli.printing.progress import Progress
from raftsim.products.registry import any_title

if TYPE_CHECKING:
    from raftsim.ops.logs.answers import Answer
    from raftsim.ops.logs.events import Logs

_HEAD_BYTES: Final = 1 << 16
_BAR_WIDTH: Final = 20  # width of the progress bar, in characters


def _read_head(path: str) -> bytes:
    """Return the first bytes of a regular file.

    Returns nothing for a pipe, because a pipe can only be read once.
    """
    from raftsim.trace.file import open_decompressed

    try:
        if os.path.isfile(path):
            with open_decompressed(path) as file:
                return file.read(_HEAD_BYTES)
    except (OSError, EOFError, zlib.error):
        pass  # The trace reader reports this error later.
    return b""


def are_logs(paths: Sequence[str]) -> bool:
    """Return whether the first file should be read as a log.

    That's the case for a pipe, and for text that doesn't start like a trace.
    """
    if paths[0] == "-" or (os.path.exists(paths[0]) and not os.path.isfile(paths[0]) and not os.path.isdir(paths[0])):
        return True
    head = next(filter(None, map(_read_head, paths)), b"").lstrip()
    if not head or b'"schema"' in head.partition(b"\n")[0]:
        return False
    from raftsim.ops.logs.classify_lines import first_time

    return not head.startswith(b"{") or first_time(head) is not None


def reject_log(path: str) -> None:
    """Raise a Failure that suggests the right command if `path` is a server log."""
    if not os.path.isfile(path) or path.endswith((".yaml", ".yml")):
        return
    from raftsim.ops.logs.classify_lines import first_time, known_lines

    head = _read_head(path)
    if any(line.time for line in known_lines(head, 0)) or (first_time(head) and b"[INFO]" in head):
        raise Failure(f"{path} is a server log. To analyze it, run: raftsim explain {path}", code=BAD_INPUT)


def explain_logs(paths: Sequence[str], *, anonymous: bool = False) -> tuple[Logs, list[Answer]]:
    """Read and analyze server logs.

    Raises Failure if the files can't be read or aren't logs.
    """
    from raftsim.ops.logs.answers import answers
    from raftsim.ops.logs.events import Unreadable, anonymize, read_logs

    def show(path: str, bytes_read: int) -> None:
        # We don't know the size of a pipe, or the uncompressed size of a compressed file.
        size = os.path.getsize(path) if os.path.isfile(path) else 0
        bar = f"[{'#' * (_BAR_WIDTH * bytes_read // size):{_BAR_WIDTH}}] " if size >= bytes_read else ""
        progress.show(f"{bar}{bytes_read / 1e6:,.0f} MB read (log {paths.index(path) + 1} of {len(paths)})")

    with failing(Unreadable, code=BAD_INPUT), Progress() as progress:
        logs = read_logs(paths, show)
    if not (logs.events or logs.is_log):
        description = f"not a raftsim trace or a log from {any_title()}" if logs.lines else "the input is empty"
        raise Failure(f"{', '.join(paths)}: {description}", code=BAD_INPUT)
    if anonymous:
        anonymize(logs)
    return logs, answers(logs)
