"""The pages of the latest release's manual that have something to run."""

from dataclasses import dataclass
from functools import cache

from tests.compatibility.releases import MANUAL_COMMIT, archive_of
from tests.docs.pages import START_DEMO, STOP_DEMO, Block, parse_blocks


@dataclass(frozen=True, slots=True)
class Page:
    path: str
    text: str

    @property
    def name(self) -> str:
        return self.path.removeprefix("docs/").removesuffix(".md")

    def examples(self) -> list[Block]:
        """Return the blocks to run. Line numbers are the page's own, except in an added demo."""
        blocks = _runnable(self.text)
        uses_quick_start = any("$NOMAD_ADDR" in line for block in blocks for line in block.body)
        if self.path == "README.md" and uses_quick_start and not any("terminal" in block.options for block in blocks):
            return [*_runnable(START_DEMO), *blocks, *_runnable(STOP_DEMO)]
        return blocks


@cache
def released_pages() -> list[Page]:
    """Return the pages that have examples. Raises NoHistory."""
    with archive_of(MANUAL_COMMIT, "README.md", "docs") as archive:
        files = [file for file in archive if file.name.endswith(".md")]
        pages = [Page(file.name, archive.extractfile(file).read().decode()) for file in files]
    return [page for page in pages if page.examples()]


def _runnable(text: str) -> list[Block]:
    return [block for block in parse_blocks(text) if block.is_run]
