"""A pytest plugin that deletes temporary files, except for a failed test's `tmp_path`."""

import re
import shutil
import tempfile
from collections.abc import Generator, Iterator
from pathlib import Path

import pytest

_DISPOSABLE = pytest.StashKey[Path | None]()


@pytest.fixture(scope="session", autouse=True)
def _child_temp_dir() -> Iterator[None]:
    """Delete the temporary files of child processes, which can't clean up when a test kills them."""
    with (
        tempfile.TemporaryDirectory(prefix="", ignore_cleanup_errors=True) as directory,
        pytest.MonkeyPatch.context() as patch,
    ):
        Path(directory).chmod(0o1777)  # Some children run as other users.
        patch.setenv("TMPDIR", directory)
        yield


@pytest.fixture
def tmp_path(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Replace pytest's fixture, which deletes a cluster's logs even if the test's setup or teardown failed."""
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
