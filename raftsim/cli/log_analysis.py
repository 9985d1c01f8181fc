"""Reads and analyzes server logs for `explain` and `ui`, with a progress bar."""

import os
from collections.abc import Sequence
from typing import Final

from raftsim.base.errors import BAD_INPUT, Failure, failing
from raftsim.cli.printing.progress import Progress
from raftsim.ops.logs.anonymize import anonymize
from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.diagnose import diagnose
from raftsim.ops.logs.events import Logs
from raftsim.ops.logs.read_logs import read_logs
from raftsim.ops.logs.reading.product_detection import PRODUCT_CHOICES
from raftsim.ops.logs.reading.sources import Unreadable
from raftsim.products.registry import any_title

_BAR_WIDTH: Final = 20  # width of the progress bar, in characters


def explain_logs(paths: Sequence[str], *, anonymous: bool = False, product: str = "") -> tuple[Logs, list[Conclusion]]:
    """Read and analyze server logs.

    Raises Failure if the files can't be read or aren't logs.
    """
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
