"""The pytest plugin's support for virtual time: the `virtual_cluster` fixture and the `virtual` marker."""

import inspect
from collections.abc import Generator, Sequence
from contextlib import suppress
from types import MethodType
from typing import Any, Final

import pytest

from raftsim.pytest_plugin.report_section import add_cluster_section
from raftsim.pytest_plugin.virtual_state import (
    CLUSTER,
    EVENTS,
    IN_REAL_TIME,
    PATCHES,
    WAS_DEBUGGED,
    DeferredFixture,
    RunPatches,
    is_deferred,
)

_FIXTURE: Final = "virtual_cluster"
_MARK: Final = (
    "virtual(seeds=1, limit_s=3600, faults=0, max_runs=None, every_request=False, **settings): configure an "
    "`async def` test that uses virtual_cluster. seeds is either a count or a list of seeds. faults=1 repeats the "
    "test with each fault that can strike its requests. The settings are those of Cluster.launch, such as nodes=5"
)


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("raftsim")
    group.addoption("--virtual-seed", type=int, metavar="SEED", help="run virtual-time tests with only this seed")
    group.addoption(
        "--virtual-faults",
        metavar="FAULTS",
        help="override the faults of virtual-time tests, with 0, 1, 2, or one run's faults, such as 3:lose-response",
    )
    group.addoption("--virtual-trace", metavar="FILE", help="write the last virtual-time run's trace to FILE")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", _MARK)


@pytest.fixture
def virtual_cluster(request: pytest.FixtureRequest) -> Any:
    """Provide an `async def` test with simulated servers and an elected leader. See raftsim.testing.VirtualCluster.

    The entire test runs in virtual time, along with its async fixtures and any fixtures that use the cluster. To run it
    with 100 seeds, add `@pytest.mark.virtual(seeds=100)`.
    """
    if _belongs_to_another_plugin(request.node):
        return request.getfixturevalue(_FIXTURE)
    monkeypatch = request.getfixturevalue("monkeypatch")  # The test may request it at any time.
    request.node.stash[PATCHES] = RunPatches(monkeypatch)
    return CLUSTER


def _definitions(item: object) -> Sequence[pytest.FixtureDef[Any]]:
    """Return the fixtures named `virtual_cluster` that apply to a test. Each one overrides those before it."""
    # pytest has no public way to find out which fixture a name refers to without running it.
    fixture_info = getattr(item, "_fixtureinfo", None)
    return fixture_info.name2fixturedefs.get(_FIXTURE, ()) if fixture_info else ()


def _is_ours(definition: pytest.FixtureDef[Any]) -> bool:
    return definition.func.__module__ == __name__


def _belongs_to_another_plugin(item: pytest.Item) -> bool:
    """Return whether raftsim's fixture hides another plugin's just because pytest loaded raftsim later."""
    definitions = _definitions(item)
    return bool(definitions) and not _is_ours(definitions[0]) and item.get_closest_marker("virtual") is None


def _is_virtual(item: pytest.Item) -> bool:
    """Return whether a test uses raftsim's fixture, either directly or through an override that requests it."""
    for definition in reversed(_definitions(item)):
        if _is_ours(definition):
            return not _belongs_to_another_plugin(item)
        if _FIXTURE not in definition.argnames:
            break
    return False


def pytest_collection_finish(session: pytest.Session) -> None:
    with suppress(Exception):  # Here, an error would end the run. It recurs in each test that needs the module.
        if any(map(_is_virtual, session.items)):
            # The import records the standard library's functions, so it has to happen before any fixture mocks them.
            import raftsim.pytest_plugin.virtual_runs  # noqa: F401, PLC0415


def pytest_enter_pdb(config: pytest.Config) -> None:
    config.stash[WAS_DEBUGGED] = True


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_fixture_setup(
    fixturedef: pytest.FixtureDef[Any], request: pytest.FixtureRequest
) -> Generator[None, object, object]:
    """Defer a fixture to the simulation if it's async or depends on another deferred fixture."""
    function = fixturedef.func
    is_async = inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)
    if is_async and fixturedef.scope != "function":
        request.config.stash.setdefault(IN_REAL_TIME, {})[fixturedef.argname] = fixturedef.scope
    if fixturedef.scope == "function" and _is_virtual(request.node):
        arguments = [request.getfixturevalue(name) for name in fixturedef.argnames]
        if is_async or any(map(is_deferred, arguments)):
            if inspect.ismethod(function) and isinstance(request.instance, type(function.__self__)):
                function = function.__func__.__get__(request.instance)
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(fixturedef, "func", lambda **arguments: DeferredFixture(function, arguments))
                return (yield)
        if PATCHES in request.node.stash:
            with request.node.stash[PATCHES].fixture_setup(request):
                return (yield)
    return (yield)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> Generator[None, object, object]:
    """Run a test that uses `virtual_cluster` in virtual time.

    Other async plugins only see a regular function, so they leave the test alone no matter which plugin loaded first.
    """
    if not is_deferred(pyfuncitem.funcargs.get(_FIXTURE)):
        _warn_about_unused_marker(pyfuncitem)
        return (yield)
    from raftsim.pytest_plugin import virtual_runs  # noqa: PLC0415 - see __init__.py

    test = inspect.unwrap(pyfuncitem.obj, stop=inspect.iscoroutinefunction)  # Undo pytest-asyncio's wrapper.
    if not inspect.iscoroutinefunction(test):
        pytest.fail(
            f"{_FIXTURE} requires an `async def` test. In other tests, call raftsim.testing.simulate.", pytrace=False
        )
    virtual_runs.warn_about_unused_decorators(pyfuncitem.obj, test)
    if not inspect.ismethod(test) and inspect.ismethod(inspect.unwrap(pyfuncitem.obj, stop=inspect.ismethod)):
        test = MethodType(test, pyfuncitem.instance)  # Unwrapping a decorated method loses its instance.
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(pyfuncitem, "obj", lambda **_: virtual_runs.run_seeds(pyfuncitem, test))
        return (yield)


def _warn_about_unused_marker(item: pytest.Function) -> None:
    """Warn about a test that runs in real time despite its marker. Another plugin may have a marker of this name."""
    marks = [mark for mark in item.own_markers if mark.name == "virtual" and mark.kwargs]
    if any(mark.kwargs.keys() & {"seeds", "faults"} or "raftsim_cluster" in item.fixturenames for mark in marks):
        from raftsim.virtual.isolation import warn  # noqa: PLC0415 - see __init__.py

        warn(f"the virtual marker has no effect, so this test runs once in real time. Request the {_FIXTURE} fixture.")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None, object, object]:
    """Restore the real clocks after a fixture such as pytest-mock's `mocker` has undone a run's patches."""
    try:
        return (yield)
    finally:
        if _is_virtual(item):
            from raftsim.virtual import process_patches  # noqa: PLC0415 - see __init__.py

            process_patches.remove_leftover_stand_ins()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, Any]:
    """Add the simulated servers' last events to a failed test's report."""
    report = yield
    if call.when == "call" and report.failed and EVENTS in item.stash:
        add_cluster_section(report, item.stash[EVENTS])
    return report
