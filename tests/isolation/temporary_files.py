"""A pytest plugin that deletes `tmp_path` only if a test's setup, call, and teardown all pass.

pytest's own fixture considers only the call, so it would delete the logs of a cluster that failed to start.
"""

from __future__ import annotations

import re
import shutil
from collections.abc import Generator
from pathlib import Path

import pytest

_DISPOSABLE = pytest.StashKey[Path | None]()


@pytest.fixture
def tmp_path(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = request.node.stash[_DISPOSABLE] = tmp_path_factory.mktemp(re.sub(r"\W", "_", request.node.name)[:30])
    return path


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.failed:
        item.stash[_DISPOSABLE] = None
    elif report.when == "teardown" and (path := item.stash.get(_DISPOSABLE, None)):
        shutil.rmtree(path, ignore_errors=True)
    return report
