"""Every link in the documents has a target, the index lists every page, and no line of prose is too long."""

import re
from pathlib import Path

import pytest

from tests.docs.pages import DOCS, PAGES, REPOSITORY, name_of

MAX_COLUMNS = 120
OTHER_PAGES = sorted(
    page for pattern in ("*.md", "benchmarks/*.md", "tests/*/README.md") for page in REPOSITORY.glob(pattern)
)


def prose(page: Path) -> list[str]:
    """The lines outside fenced blocks."""
    found, fenced = [], False
    for line in page.read_text().splitlines():
        if line.startswith("```"):
            fenced = not fenced
        elif not fenced:
            found.append(line)
    return found


def anchors(page: Path) -> set[str]:
    titles = [line.lstrip("#").strip() for line in prose(page) if line.startswith("#")]
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


@pytest.mark.parametrize("page", [*PAGES, *OTHER_PAGES], ids=lambda page: page.name)
def test_links(page: Path) -> None:
    for target in re.findall(r"\]\(([^)]+)\)", "\n".join(prose(page))):
        if target.startswith("https://"):
            continue
        path, _, anchor = target.partition("#")
        linked = (page.parent / path).resolve() if path else page
        assert linked.is_file(), target
        if anchor:
            assert anchor in anchors(linked), target


def test_index_lists_every_page() -> None:
    """So each page is two clicks away from the README."""
    assert "(docs/README.md)" in (REPOSITORY / "README.md").read_text()
    index = (DOCS / "README.md").read_text()
    for page in PAGES:
        assert name_of(page) == "README.md" or f"({name_of(page)})" in index


@pytest.mark.parametrize("page", PAGES, ids=name_of)
def test_prose_line_length(page: Path) -> None:
    assert [line for line in prose(page) if len(line) > MAX_COLUMNS and not line.startswith("|")] == []
