"""The Python programs in the documents of earlier releases run as they did.

`programs/` has each with what it needs and prints, in the form of a page of docs/. A page is skipped while docs/ shows
the same programs, which tests/docs runs.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.compatibility.stored import HERE
from tests.docs.pages import PAGES, blocks
from tests.docs.play import differences

pytestmark = pytest.mark.integration


def programs(page: Path) -> set[str]:
    return {"\n".join(block.body) for block in blocks(page) if block.language == "python"}


SHOWN = {program for page in PAGES for program in programs(page)}
CHANGED = [page for page in sorted(HERE.glob("*/programs/*.md")) if not programs(page) <= SHOWN]


@pytest.mark.live
@pytest.mark.parametrize("page", CHANGED, ids=lambda page: f"{page.parts[-3]}-{page.stem}")
def test_programs_from_earlier_release_still_run(page: Path, tmp_path: Path) -> None:
    found = differences(page, tmp_path, uses_default_address=True)
    assert not found, "\n\n".join(map(str, found))
