"""Compress a trace for embedding in a report."""

import gzip
from collections.abc import Iterable
from io import BytesIO
from typing import Final

from raftsim.report.report_model import Recording
from raftsim.trace.excerpt import excerpt

MAX_BYTES: Final = 1_000_000  # keeps the report under 2 MB


def recording(path: str) -> Recording | None:
    """Compress the trace at `path`, falling back to an excerpt if it's too large.

    Returns None if the excerpt is also too large. Raises BadTrace or OSError.
    """
    with gzip.open(path) if path.endswith(".gz") else open(path, "rb") as file:
        whole = _compress(file)
    if whole is not None:
        return Recording(whole, whole=True)
    part = _compress(f"{line}\n".encode(errors="backslashreplace") for line in excerpt(path))
    return None if part is None else Recording(part, whole=False)


def _compress(lines: Iterable[bytes]) -> bytes | None:
    """Compress the lines, or return None if the result is too large."""
    packed = BytesIO()
    with gzip.GzipFile("", "wb", 9, packed, mtime=0) as file:
        for line in lines:
            file.write(line)
            if packed.tell() > MAX_BYTES:
                break
    return packed.getvalue() if packed.tell() <= MAX_BYTES else None
