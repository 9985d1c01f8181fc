"""The state of a virtual-time test, which pytest's hooks collect once and each seed's run uses."""

import inspect
from collections.abc import Callable, Iterator
from contextlib import AsyncExitStack, contextmanager
from copy import copy
from functools import partial
from typing import Any, Final

import pytest

WAS_DEBUGGED: Final[pytest.StashKey[bool]] = pytest.StashKey()  # whether the current test has entered pdb
EVENTS: Final[pytest.StashKey[partial[str]]] = pytest.StashKey()  # returns a failed run's last events
PATCHES: Final[pytest.StashKey[RunPatches]] = pytest.StashKey()
# Maps each async fixture that ran in real time to its scope.
IN_REAL_TIME: Final[pytest.StashKey[dict[str, str]]] = pytest.StashKey()


class DeferredFixture:
    """A placeholder for a fixture that's evaluated inside the simulation, once per run."""

    def __init__(self, function: Callable[..., Any], arguments: dict[str, Any]) -> None:
        self._function = function
        self._arguments = arguments

    async def value(self, values: dict[int, Any], teardown: AsyncExitStack) -> Any:
        """Return the fixture's value for this run.

        `values` maps the id of a deferred fixture to its value in this run. `teardown` collects the finalizers.
        """
        if id(self) not in values:
            arguments = await resolve(self._arguments, values, teardown)
            result = self._function(**arguments)
            if inspect.isasyncgen(result):
                teardown.push_async_callback(anext, result, None)
                result = anext(result)
            elif inspect.isgenerator(result):
                teardown.callback(next, result, None)
                result = next(result)
            values[id(self)] = await result if inspect.isawaitable(result) else result
        return values[id(self)]


CLUSTER: Final = DeferredFixture(lambda: None, {})  # stands for the `virtual_cluster` fixture


class RunPatches:
    """Limits the patches that a test's `monkeypatch` fixture makes during a run to that run.

    Other fixtures may have stored the object or its methods, so it gets a fresh state instead of being replaced.
    """

    def __init__(self, monkeypatch: object) -> None:
        # A project may override the fixture with a custom object, which is left alone.
        self._monkeypatch = monkeypatch if type(monkeypatch) is pytest.MonkeyPatch else pytest.MonkeyPatch()
        self._kept: list[pytest.MonkeyPatch] = []  # the patches of dynamically requested fixtures, oldest first
        self._is_running = False

    @contextmanager
    def run(self) -> Iterator[None]:
        """Undo the patches that are made during the block, and keep the earlier ones."""
        earlier = self._take_patches()

        def undo_all() -> None:  # A test that calls `undo` also means its fixtures' patches.
            for patches in (self._monkeypatch, *reversed(self._kept), earlier):
                pytest.MonkeyPatch.undo(patches)

        vars(self._monkeypatch).update(undo=undo_all)
        self._is_running = True
        try:
            yield
        finally:
            self._is_running = False
            del self._monkeypatch.undo
            self._monkeypatch.undo()
            vars(self._monkeypatch).update(vars(earlier))

    @contextmanager
    def fixture_setup(self, request: pytest.FixtureRequest) -> Iterator[None]:
        """Keep the patches of a fixture that a run requests dynamically, because pytest only sets it up once.

        Patches must be undone in reverse order, so this also keeps the ones that the run made before the fixture's.
        """
        state_before = {name: copy(value) for name, value in vars(self._monkeypatch).items()}
        yield
        if self._is_running and vars(self._monkeypatch) != state_before:
            self._kept.append(self._take_patches())
            request.addfinalizer(partial(pytest.MonkeyPatch.undo, self._kept[-1]))

    def _take_patches(self) -> pytest.MonkeyPatch:
        """Move the fixture's patches to a new object, without undoing them."""
        patches = copy(self._monkeypatch)
        vars(self._monkeypatch).update(vars(pytest.MonkeyPatch()))
        return patches


def is_deferred(value: object) -> bool:
    return type(value) is DeferredFixture  # `isinstance` would evaluate a lazy object.


async def resolve(fixtures: dict[str, Any], values: dict[int, Any], teardown: AsyncExitStack) -> dict[str, Any]:
    """Return the values that these fixtures have in this run."""
    return {
        name: await fixture.value(values, teardown) if is_deferred(fixture) else fixture
        for name, fixture in fixtures.items()
    }
