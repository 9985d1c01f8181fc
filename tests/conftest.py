"""Settings and hooks for all tests."""

from __future__ import annotations

import gc
import os
import re
import signal
import sys
from collections.abc import Generator, Sequence
from functools import cache
from pathlib import Path

import hypothesis
import hypothesis.strategies
import pytest
from hypothesis.internal.conjecture import providers

import raftsim
from raftsim import pytest_live_cluster, pytest_virtual_time
from raftsim.base import system

# A slow machine must not fail a test, so neither profile limits how long an example takes to generate or run.
_UNTIMED = hypothesis.settings(deadline=None, suppress_health_check=[hypothesis.HealthCheck.too_slow])

# The quick profile tries the same examples on every run. --hypothesis-profile=thorough searches for new failures.
hypothesis.settings.register_profile("thorough", _UNTIMED, max_examples=1000, derandomize=False)
hypothesis.settings.register_profile("quick", _UNTIMED, max_examples=25, derandomize=True, database=None)
hypothesis.settings.load_profile("quick")

# A shell starts background jobs with SIGINT ignored, and child processes inherit that, so tests of Ctrl-C would fail.
# With a handler set here, child processes start with the default action again.
signal.signal(signal.SIGINT, signal.default_int_handler)

# Tests start thousands of servers and commands. Many containers set PYTHONDONTWRITEBYTECODE. Each process would then
# compile the whole package again, which takes longer than most of their work.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
sys.dont_write_bytecode = False

# Some tests run pytest in this process with raftsim's plugin. Without this marker, pytest warns that it's too late to
# rewrite raftsim's assertions.
for _module in (raftsim, pytest_live_cluster, pytest_virtual_time):
    _module.__doc__ = f"{_module.__doc__} PYTEST_DONT_REWRITE"

# Some tests open thousands of connections, and macOS begins with 256 files.
system.raise_open_file_limit(10_000)

# Files of long tests without shared fixtures. Their tests are spread over all workers, so that no worker runs such a
# file alone at the end.
_FILES_TO_SPREAD = {"docs/test_pages.py", "bughunt/shrink/test_shrinker.py", "sim/test_crash_points.py"}
_SLOW_FILE = re.compile(rb"^pytestmark = (.*|\[\s+)pytest\.mark\.slow", re.MULTILINE)


def pytest_sessionstart() -> None:
    # Hypothesis mixes literals from every imported project module into its examples. Even derandomized examples would
    # then depend on which tests the worker ran earlier. There's no setting for this, so test_hypothesis_profiles.py
    # checks that the patch still works.
    if hypothesis.settings().derandomize:
        providers.is_local_module_file = lambda _path: False


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Don't import slow files for a quick run. That saves time, and they may need packages from the dev group."""
    if config.getoption("markexpr") != "not slow":
        return None
    files = collection_path.rglob("test_*.py") if collection_path.is_dir() else [collection_path]
    is_slow = [_SLOW_FILE.search(file.read_bytes()) for file in files if file.match("test_*.py")]
    return True if is_slow and all(is_slow) else None


@pytest.hookimpl(wrapper=True)
def pytest_collection(session: pytest.Session) -> Generator[None, object, object]:
    # On first use, Hypothesis registers a random generator and warns if the garbage collector sees no reference to it.
    # On Python 3.14, the gc.freeze() below hides that reference, so the first use has to come earlier.
    hypothesis.find(hypothesis.strategies.none(), lambda _: True)

    # Hypothesis takes seconds to build the Unicode tables that it caches on disk. The xdist controller is idle while
    # the workers collect, so it builds the tables once for all of them.
    if session.config.pluginmanager.has_plugin("dsession"):
        hypothesis.strategies.text().validate()

    # Collection creates thousands of objects that live until the end. freeze() exempts them from garbage collection.
    gc.disable()
    result = yield
    gc.freeze()
    gc.set_threshold(20_000)  # With Python's default, the quick tests spend 5% of their time collecting garbage.
    gc.enable()
    return result


def pytest_sessionfinish() -> None:
    # On exit, pytest and Python run several full collections, which take seconds unless the survivors are frozen.
    gc.collect()
    gc.freeze()


def pytest_runtest_setup(item: pytest.Item) -> None:
    if item.get_closest_marker("linux") and not system.IS_LINUX:
        pytest.skip("needs Linux")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    # Tests with the mark soak run only if -m names it, even those that have the mark slow, too.
    if "soak" not in config.getoption("markexpr"):
        config.hook.pytest_deselected(items=[item for item in items if item.get_closest_marker("soak")])
        items[:] = [item for item in items if not item.get_closest_marker("soak")]
    _group(items)


def _group(items: Sequence[pytest.Item]) -> None:
    """Run all tests of a file in one worker, because they share expensive fixtures. Other groups have marks."""
    tests = Path(__file__).parent
    name = cache(lambda path: str(path.relative_to(tests)))
    for item in items:
        if item.get_closest_marker("xdist_group") is None:
            file = name(item.path)
            item.add_marker(pytest.mark.xdist_group(item.nodeid if file in _FILES_TO_SPREAD else file))
    items.sort(key=lambda item: item.get_closest_marker("timeout") is None)  # the longest tests begin first
