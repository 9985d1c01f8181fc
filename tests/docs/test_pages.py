"""Run the examples in the README and the manual, and compare their output with the page."""

import re
from pathlib import Path

import pytest

from raftsim.base.manual import scenarios_of
from raftsim.cli.main import main
from tests.docs.pages import PAGES, REPOSITORY, START_DEMO, STOP_DEMO, blocks, is_live, name_of
from tests.docs.play import differences, needs

# The index, pages that other tests compare with the code, and benchmarks.
NOTHING_TO_RUN = {
    "README.md",
    "explanation/slow-links.md",
    "how-to/test-a-raft-library.md",
    "how-to/test-an-mit-lab-solution.md",
    "reference/acl-api.md",
    "reference/checks.md",
    "reference/compatibility.md",
    "reference/diagnosis.md",
    "reference/http-api.md",
    "reference/interfaces.md",
    "reference/limits.md",
    "reference/operations.md",
    "reference/python-api.md",
    "reference/raft-checks.md",
    "reference/real-products.md",
    "reference/repairs.md",
    "reference/scenarios.md",
    "reference/startup.md",
    "reference/test-fixtures.md",
    "benchmarks.md",
}
# The reader starts in a clone, whose pytest settings need plugins that aren't installed yet.
CLONE_SETTINGS = "```toml file=pyproject.toml\n[tool.pytest.ini_options]\naddopts = '-p not_installed'\n```\n"
# The reader has pressed w, k, and d in the dashboard, which leaves two voters, and restarts only if the README says to.
SUGGESTED_KEYS = """```console varies
$ export NOMAD_ADDR=http://127.0.0.1:4646
$ raftsim cluster node kill n3
Killed n3
$ eval "$(raftsim cluster env)"
$ raftsim operator raft remove-peer -peer-address=127.0.0.1:4667
Removed peer with address "127.0.0.1:4667"
```
"""
NEW_DEMO = r"quit\s+and\s+start\s+a\s+new\s+demo"


def play(page: Path, directory: Path) -> None:
    if missing := needs(page):
        pytest.skip(f"{', '.join(missing)} is not installed")
    found = differences(page, directory)
    assert not found, "\n\n".join(map(str, found))


@pytest.mark.parametrize(
    "page", [pytest.param(page, marks=[pytest.mark.live] if is_live(page) else []) for page in PAGES], ids=name_of
)
@pytest.mark.integration
def test_page(page: Path, tmp_path: Path) -> None:
    play(page, tmp_path)


@pytest.mark.live
def test_readme_examples(tmp_path: Path) -> None:
    page = tmp_path / "README.md"
    readme = re.sub(NEW_DEMO, f"\n{STOP_DEMO}{START_DEMO}", (REPOSITORY / "README.md").read_text())
    page.write_text(CLONE_SETTINGS + START_DEMO + SUGGESTED_KEYS + readme + STOP_DEMO)
    play(page, tmp_path)


@pytest.mark.integration
@pytest.mark.parametrize("page", [page for page in PAGES if scenarios_of(page)], ids=name_of)
def test_rehearsal_passes(page: Path) -> None:
    assert main(["run", *scenarios_of(page), "-seed=1"]) == 0


def test_only_known_pages_have_nothing_to_run() -> None:
    idle = {name_of(page) for page in PAGES if not any(block.is_run for block in blocks(page))}
    assert idle == NOTHING_TO_RUN
