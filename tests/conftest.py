"""Settings, hooks, and fixtures for all tests."""

import gc
import os
import signal
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from raftsim.base import system
from raftsim.cli.printing.terminal import reset_color_flags

# Rewriting covers the helper modules, so their assertions also show the values that they compared.
_PACKAGES = {f"tests.{path.parent.name}" for path in Path(__file__).parent.glob("*/__init__.py")}
pytest.register_assert_rewrite(*(_PACKAGES - sys.modules.keys()))  # A -p option may have imported one already.

pytest_plugins = [
    "tests.isolation.plugin",
    "tests.isolation.temporary_files",
    "tests.depth",
    "tests.hypothesis_profiles",
    "tests.suites",
    "tests.collection_locks",
    "tests.prerequisites",
    "tests.forked.plugin",
]

# A shell starts background jobs with SIGINT ignored, and child processes inherit that, so tests of Ctrl-C would fail.
# With a handler set here, child processes start with the default action again.
signal.signal(signal.SIGINT, signal.default_int_handler)

# Many containers set PYTHONDONTWRITEBYTECODE. In an editable install, every server and command that a test starts
# would then compile raftsim from source, which an installed copy never does.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
sys.dont_write_bytecode = False

# With the default threshold, each worker keeps rescanning the thousands of tests that it has collected.
gc.set_threshold(20_000)

# Some tests open thousands of connections, and the default limit on macOS is 256 files.
system.raise_open_file_limit(10_000)


@pytest.fixture
def socket_directory() -> Iterator[Path]:
    """Return a directory for Unix sockets. Their paths must fit in 104 bytes on macOS, so `tmp_path` is too long."""
    with tempfile.TemporaryDirectory(prefix="raftsim-", dir="/tmp") as directory:
        yield Path(directory)


@pytest.fixture
def unusual_interpreter(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    """Put values in `sys.path` that imports ignore, and make new interpreters print at startup."""
    directory = tmp_path_factory.mktemp("site")
    (directory / "sitecustomize.py").write_text("import os\nos.write(1, b'Welcome\\n')\nprint('buffered', end='')\n")
    monkeypatch.setenv("PYTHONPATH", str(directory), prepend=os.pathsep)
    monkeypatch.setattr(sys, "path", [*sys.path, directory, None, b"bytes"])


@pytest.fixture
def caplog(caplog: pytest.LogCaptureFixture) -> pytest.LogCaptureFixture:
    """Collect earlier tests' garbage first, because asyncio logs an error when it finalizes a failed future."""
    gc.collect()
    return caplog


@pytest.fixture(autouse=True)
def _default_colors() -> None:
    """Keep `-force-color` in one test from coloring the output of the next."""
    reset_color_flags()


@pytest.fixture(autouse=True)
def _no_open_agents() -> Iterator[None]:
    """Fail a test that leaves a cluster of simulated agents open, because its patches would break later tests."""
    yield
    module = sys.modules.get("raftsim.scenario.agents.agent_target")  # Most tests never import it.
    if module is not None and (target := module._this_thread.target) is not None:
        target.close()
        pytest.fail("the test didn't close its cluster in the agent tier. Use a `with` block", pytrace=False)


@pytest.fixture(scope="module")
def _raftsim_pool(_raftsim_pool):
    """Stop the servers of `raftsim_cluster` after each file. In-process ones would log during later files' tests."""
    yield _raftsim_pool
    _raftsim_pool.close()


@pytest.fixture(scope="session", autouse=True)
def _separate_nested_runs(tmp_path_factory: pytest.TempPathFactory) -> None:
    """Keep a pytest that a test starts from deleting the files of earlier test runs, which can take minutes."""
    os.environ["PYTEST_DEBUG_TEMPROOT"] = str(tmp_path_factory.mktemp("nested"))
