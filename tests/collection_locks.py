"""A pytest plugin that lets one worker fill the caches that the other workers then read.

In a new checkout, all workers would otherwise rewrite the same assertions at once, which triples collection's cost.
"""

import fcntl
from contextlib import contextmanager, nullcontext, suppress
from pathlib import Path

import pytest


@contextmanager
def _locked(path, config):
    with path.open("rb") as file:
        if hasattr(config, "workerinput"):
            with suppress(OSError):  # Some file systems have no locks, which only costs time.
                fcntl.flock(file, fcntl.LOCK_EX)
        yield


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector):
    with _locked(collector.path, collector.config) if isinstance(collector, pytest.Module) else nullcontext():
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config):
    # In this hook, Hypothesis parses every imported module and caches its literals.
    with _locked(Path(__file__), config):
        return (yield)
