"""The pages of the released manuals that have something to run."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache

from tests.compatibility.releases import MANUAL_COMMITS, RELEASE_COMMITS, archive_of
from tests.docs.pages import START_DEMO, STOP_DEMO, Block, parse_blocks


@dataclass(frozen=True, slots=True)
class Page:
    commit: str
    path: str
    text: str

    @property
    def name(self) -> str:
        return f"{self.commit}/{self.path.removeprefix('docs/').removesuffix('.md')}"

    @property
    def numbers_vary(self) -> bool:
        """Whether `varies` covers every number, as it did in the manuals of 0.1.0."""
        return self.commit in RELEASE_COMMITS[:2]

    def examples(self) -> list[Block]:
        """Return the blocks to run. Line numbers are the page's own, except in an added demo."""
        blocks = _runnable(self.text)
        uses_quick_start = any("$NOMAD_ADDR" in line for block in blocks for line in block.body)
        if self.path == "README.md" and uses_quick_start and not any("terminal" in block.options for block in blocks):
            return [*_runnable(START_DEMO), *blocks, *_runnable(STOP_DEMO)]
        return blocks


@cache
def released_pages() -> list[Page]:
    """Return each distinct page, from the first release that has it. Raises NoHistory."""
    pages: dict[object, Page] = {}
    for commit in MANUAL_COMMITS:
        for page in _manual(commit):
            pages.setdefault(_inputs(page.text), page)
    return [page for inputs, page in pages.items() if inputs]


def _manual(commit: str) -> Iterator[Page]:
    with archive_of(commit, "README.md", "docs") as archive:
        for file in archive:
            if file.name.endswith(".md"):
                yield Page(commit, file.name, archive.extractfile(file).read().decode())


def _runnable(text: str) -> list[Block]:
    return [block for block in parse_blocks(text) if block.is_run]


def _inputs(text: str) -> tuple[object, ...]:
    """Return the files and the commands. A release that only rewords the output adds nothing to check."""
    return tuple(
        (block.options["file"], *block.body)
        if "file" in block.options
        else (block.options.get("terminal"), *(command.text for command in block.commands()))
        for block in _runnable(text)
    )
