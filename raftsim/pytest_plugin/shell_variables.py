"""Hides variables that pytest inherited from the shell, but not those that the project's own code has set."""

import os
from collections.abc import Generator, Iterable
from typing import Any, Final

import pytest

# pytest imports its plugins before the project's conftest.py files can set any variables.
_INITIAL: Final = dict(os.environ)
_SET_BY_PROJECT: Final = "raftsim_variables_set_by_project"
_HIDDEN: Final[pytest.StashKey[dict[str, str]]] = pytest.StashKey()


def hide(item: pytest.Item, names: Iterable[str]) -> None:
    """Unset the variables in `names` that came from the shell, until the test has been torn down."""
    item.stash[_HIDDEN] = {name: os.environ.pop(name) for name in inherited(item.config).intersection(names)}


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None]:
    """Restore the variables last, because any fixture's cleanup may create a client or undo a `monkeypatch`."""
    try:
        return (yield)
    finally:
        os.environ.update(item.stash.get(_HIDDEN, {}))


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node: Any) -> None:
    """Tell an xdist worker which of the variables that it starts with didn't come from the shell."""
    node.workerinput[_SET_BY_PROJECT] = sorted(os.environ.keys() - inherited(node.config))


def inherited(config: pytest.Config) -> set[str]:
    """Return the names of the variables that still have the shell's value."""
    return {name for name, value in initial(config).items() if os.environ.get(name) == value}


def initial(config: pytest.Config) -> dict[str, str]:
    """Return the variables that came from the shell, with the values that they had there."""
    set_by_project = getattr(config, "workerinput", {}).get(_SET_BY_PROJECT, ())
    return {name: value for name, value in _INITIAL.items() if name not in set_by_project}
