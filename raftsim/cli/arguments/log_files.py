"""Reads server logs for `explain` and `ui`, and distinguishes them from traces and scenarios."""

from __future__ import annotations

import os
import zlib
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, cast

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.cli.printing.progress import Progress
from raftsim.products.registry import any_title

if TYPE_CHECKING:
    from io import BufferedReader

    from raftsim.ops.logs.diagnosis.conclusion import Conclusion
    from raftsim.ops.logs.events import Logs

_HEAD_BYTES: Final = 1 << 16
_HEAD_LINES: Final = 100
_BAR_WIDTH: Final = 20  # width of the progress bar, in characters


def _read_head(path: str) -> bytes:
    """Return the first bytes of a regular file.

    Returns nothing for a pipe, because a pipe can only be read once.
    """
    from raftsim.trace.file import open_decompressed

    try:
        if os.path.isfile(path):
            with open_decompressed(path) as file:
                # Unlike read, this also works if the file is truncated.
                return cast("BufferedReader", file).read1(_HEAD_BYTES)
    except (OSError, EOFError, zlib.error):
        pass  # The trace reader reports this error later.
    return b""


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
    from raftsim.ops.logs.reading.json_documents import is_document
    from raftsim.ops.logs.reading.parse_line import parse_line

    text = head.decode(errors="replace")
    lines = map(parse_line, text.split("\n")[:_HEAD_LINES])
    return b'"schema"' not in first_line and (is_document(text) or any(line.timestamp or line.level for line in lines))


def reject_log(path: str) -> None:
    """Raise a Failure that suggests the right command if `path` is a server log."""
    if not os.path.isfile(path) or path.endswith((".yaml", ".yml")):
        return
    from raftsim.ops.logs.reading.parse_line import parse_line

    lines = map(parse_line, _read_head(path).decode(errors="replace").split("\n")[:_HEAD_LINES])
    if any(line.timestamp and line.level for line in lines):
        raise Failure(f"{path} is a server log. To analyze it, run: raftsim explain {path}", code=BAD_INPUT)


def explain_logs(paths: Sequence[str], *, anonymous: bool = False, product: str = "") -> tuple[Logs, list[Conclusion]]:
    """Read and analyze server logs.

    Raises Failure if the files can't be read or aren't logs.
    """
    from raftsim.ops.logs.anonymize import anonymize
    from raftsim.ops.logs.diagnosis.diagnose import diagnose
    from raftsim.ops.logs.read_logs import read_logs
    from raftsim.ops.logs.reading.product_detection import PRODUCT_CHOICES
    from raftsim.ops.logs.reading.sources import Unreadable

    if product and product not in PRODUCT_CHOICES:
        raise Failure(
            f"-product: unknown product {product!r}. Use one of: {', '.join(PRODUCT_CHOICES)}", code=BAD_INPUT
        )

    def show(path: str, bytes_read: int) -> None:
        # We don't know the size of a pipe, or the uncompressed size of a compressed file.
        size = os.path.getsize(path) if os.path.isfile(path) else 0
        bar = f"[{'#' * (_BAR_WIDTH * bytes_read // size):{_BAR_WIDTH}}] " if size >= bytes_read else ""
        progress.show(f"{bar}{bytes_read / 1e6:,.0f} MB read (log {paths.index(path) + 1} of {len(paths)})")

    with failing(Unreadable, code=BAD_INPUT), Progress() as progress:
        logs = read_logs(paths, show, product=product)
    if not logs.is_log:
        description = f"not a raftsim trace or a log from {any_title()}" if logs.lines else "no log lines found"
        raise Failure(f"{', '.join(paths)}: {description}", code=BAD_INPUT)
    if anonymous:
        anonymize(logs)
    return logs, diagnose(logs)
