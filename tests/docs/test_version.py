"""The version is written in one place, `raftsim.__version__`, and the changelog agrees with it."""

import re

from raftsim import __version__
from tests.docs.pages import PAGES, REPOSITORY, blocks

# In the output of `raftsim version`, and after the status in lists of members
SHOWN = re.compile(r"(?:raftsim v|(?:alive|failed) .*?(?<![\d.]))\d+\.\d+\.\d+(?!\.?\d)")


def test_version_is_a_release_or_a_development_version() -> None:
    """These are the only two forms that `semantic_version` translates."""
    assert re.fullmatch(r"\d+\.\d+\.\d+(\.dev[1-9]\d*)?", __version__)


def test_examples_do_not_hardcode_version() -> None:
    lines = [line for page in PAGES for block in blocks(page) for line in block.body]
    assert [line for line in lines if SHOWN.search(line)] == []


def test_changelog_starts_with_this_version_and_dates_each_release() -> None:
    release, _, development = __version__.partition(".dev")
    titles = re.findall(r"^## (.+)", (REPOSITORY / "CHANGELOG.md").read_text(), re.MULTILINE)
    assert titles[0].startswith(f"{release} (")
    undated = [title for title in titles if not re.fullmatch(r"[\d.]+ \(\d{4}-\d\d-\d\d\)", title)]
    assert undated == ([f"{release} (unreleased)"] if development else [])
