"""Traces that several test files use."""

from importlib.util import find_spec
from pathlib import Path

import pytest

from tests.trace import runs
from tests.web.ghosts import Ghosts

# The browser tests import Playwright, which is only in the dev group.
collect_ignore = [] if find_spec("playwright") else ["browser"]


@pytest.fixture(scope="session")
def ghosts() -> Ghosts:
    return Ghosts()


@pytest.fixture(scope="session")
def trace(ghosts: Ghosts, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("web") / "eventful.jsonl.gz"
    runs.eventful(path, ghosts)
    return path


@pytest.fixture(scope="session")
def troubled(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A trace with faults of disks, clocks and links."""
    path = tmp_path_factory.mktemp("web") / "troubled.jsonl"
    runs.troubled(path)
    return path
