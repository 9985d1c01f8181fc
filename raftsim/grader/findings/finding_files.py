"""The files that a sweep writes for a finding, which are named after its example's seed."""

import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

from raftsim.base.derived_files import FileKind, json_start
from raftsim.base.report_kinds import REPORT_DATA, REPORT_PAGE

MARKDOWN: Final = ".md"
LOG: Final = ".log"
PAGE: Final = ".html"
TRACE: Final = ".jsonl.gz"
KINDS: Final = {
    MARKDOWN: FileKind("finding", rb'# Invariant "[^\n]*" violated: '),
    LOG: FileKind("finding log", rb" *\d+\.\d{3}s  \S*  "),
    PAGE: REPORT_PAGE,
    ".json": REPORT_DATA,
    TRACE: FileKind("trace", json_start("trace")),
}


def base_path(directory: Path, seed: int) -> Path:
    return directory / f"seed-{seed}"


def endangered_files(paths: Iterable[Path], seeds: range) -> Iterator[tuple[Path, FileKind]]:
    """Yield the `paths` that a sweep of `seeds` could write, each with the kind that it would write."""
    for path in paths:
        match = re.fullmatch(r"seed-(0|[1-9][0-9]*)(\..*)", path.name)
        if match and int(match[1]) in seeds and match[2] in KINDS:
            yield path, KINDS[match[2]]
