"""The `virtual_cluster` fixture and the `virtual` marker, as used by another project's tests."""

import runpy
import sys
from pathlib import Path

import pytest

from raftsim import pytest_plugin

pytest_plugins = ["pytester"]


def run_with_plugins(pytester: pytest.Pytester, *plugins: str) -> pytest.RunResult:
    """Run the project's tests with only these plugins, loaded in this order.

    They need a subprocess. An in-process run unloads the modules that it imported, so later tests would mix two copies
    of raftsim's classes.
    """
    options = [option for plugin in plugins for option in ("-p", plugin)]
    return pytester.runpytest_subprocess("--disable-plugin-autoload", *options)


BASIC_USAGE = """
import asyncio
import random
import pytest

drawn = []

@pytest.mark.virtual(seeds=5, servers=5)
async def test_each_seed_is_a_run(virtual_cluster, tmp_path):
    assert len(virtual_cluster.names) == 5
    assert virtual_cluster.leader
    assert tmp_path.exists()
    drawn.append(random.random())
    await asyncio.sleep(10)

def test_the_runs_differ():
    assert len(set(drawn)) == 5

class TestMethods:
    @pytest.mark.virtual(seeds=[7, 8, 9])
    @pytest.mark.parametrize("limit", [0.5])
    async def test_one_fails(self, virtual_cluster, limit):
        await asyncio.sleep(random.random())
        assert random.random() < limit
"""


@pytest.mark.parametrize("plugin", ["no:asyncio", "asyncio"], ids=["alone", "with pytest-asyncio"])
def test_each_seed_runs_and_failure_is_reproducible(pytester: pytest.Pytester, plugin: str) -> None:
    pytester.makepyfile(BASIC_USAGE)
    plugins = ("-p", plugin, "-p", "no:schemathesis")  # pytest discovers raftsim's plugin automatically.
    result = pytester.runpytest_subprocess(*plugins)
    result.assert_outcomes(passed=2, failed=1)
    line = next(line for line in result.outlines if "To reproduce, run" in line)
    command, seed = line.partition("To reproduce, run: pytest ")[2].rsplit(" --virtual-seed=")
    assert command == "'test_each_seed_runs_and_failure_is_reproducible.py::TestMethods::test_one_fails[0.5]'"
    trace = Path(pytester.path, "run.trace")
    options = (f"--virtual-seed={seed}", f"--virtual-trace={trace}")
    pytester.runpytest_subprocess(*plugins, command.strip("'"), *options).assert_outcomes(failed=1)
    assert trace.exists()


def test_trace_does_not_overwrite_a_test(pytester):
    file = pytester.makepyfile(test_mine="async def test_nothing(virtual_cluster): pass")
    source = file.read_bytes()
    plugins = ("--disable-plugin-autoload", "-p", "raftsim.pytest_plugin")
    assert pytester.runpytest_subprocess(*plugins, "--virtual-trace", file).ret == pytest.ExitCode.USAGE_ERROR
    assert file.read_bytes() == source


FAILURES = """
import asyncio

runs = []

async def test_without_a_leader(virtual_cluster):
    print("once")
    virtual_cluster.kill("leader")
    assert virtual_cluster.status() == []

async def test_that_keeps_a_list(virtual_cluster):
    runs.append(1)
    assert len(runs) > 1
"""


def test_failure_report_lists_server_events(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(FAILURES)
    result = run_with_plugins(pytester, "raftsim")
    result.assert_outcomes(failed=2)
    result.stdout.fnmatch_lines(
        [
            "*- raftsim cluster -*",
            " * n? is the leader in term 1",
            " * n? is killed",
            "*- raftsim cluster -*",
            "*ended differently*",
        ]
    )
    assert result.outlines.count("once") == 1


FIXTURES = """
import asyncio
import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer

ends = []

@pytest.fixture
async def session():
    async with aiohttp.ClientSession() as session:
        yield session
    ends.append("session")

@pytest.fixture
def address(virtual_cluster):
    yield virtual_cluster.address
    ends.append("address")

@pytest.fixture
async def renewals():
    async def renew():
        while True:
            await asyncio.sleep(10)
            renewals.append(10)

    renewals, task = [], asyncio.create_task(renew())
    yield renewals
    task.cancel()

class TestService:
    @pytest.fixture
    async def client(self, session, address):
        async def leader(request):
            async with session.get(f"{address}/v1/status/leader") as response:
                return web.json_response(await response.json())

        self.app = web.Application()
        self.app.router.add_get("/", leader)
        async with TestClient(TestServer(self.app)) as client:
            yield client

    @pytest.mark.virtual(seeds=2)
    async def test_fixtures_run_in_the_simulation(self, virtual_cluster, client, renewals, tmp_path):
        async with client.get("/") as response:
            assert await response.json() == virtual_cluster.rpc_address("leader")
        await asyncio.sleep(35)
        assert renewals == [10, 10, 10]
        assert self.app and tmp_path.exists()

def test_they_were_closed_after_each_run():
    assert ends == ["address", "session"] * 2
"""


@pytest.mark.parametrize("plugin", ["no:asyncio", "asyncio"])
def test_user_fixtures(pytester: pytest.Pytester, plugin: str) -> None:
    pytester.makepyfile(FIXTURES)
    run_with_plugins(pytester, plugin, "raftsim").assert_outcomes(passed=2)


MODULE_FIXTURES = """
import asyncio
import aiohttp
import pytest
import pytest_asyncio

@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def session():
    async with aiohttp.ClientSession() as session:
        yield session

@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def task():
    task = asyncio.create_task(asyncio.Event().wait())
    yield task
    task.cancel()

@pytest.mark.virtual(seeds=2)
async def test_a_session_from_real_time(virtual_cluster, session):
    async with session.get(f"{virtual_cluster.address}/v1/status/leader") as response:
        assert response.status == 200

async def test_a_task_from_real_time(virtual_cluster, task):
    await task
"""


@pytest.mark.integration
def test_fixture_that_ran_in_real_time_is_reported(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(MODULE_FIXTURES)
    result = run_with_plugins(pytester, "asyncio", "raftsim")
    result.assert_outcomes(passed=1, failed=1)
    result.stdout.fnmatch_lines(["E *task fixture*module scope*real time*"])


GLOBAL_LOOP = """
import asyncio, functools, pytest

first_loop = functools.cache(asyncio.get_running_loop)

@pytest.mark.virtual(seeds=2)
async def test_it(virtual_cluster):
    first_loop().call_soon(int)
"""


@pytest.mark.integration
def test_event_loop_from_earlier_run_is_explained(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(GLOBAL_LOOP)
    result = run_with_plugins(pytester, "raftsim")
    result.stdout.fnmatch_lines(["E *Failed with seed 1.*", "E *own event loop*"])
    result.stdout.fnmatch_lines(["E *an earlier seed left state behind*"])
    assert "During handling of the above exception" not in result.stdout.str()


USAGE_ERRORS = """
import asyncio
import pytest

def test_without_async(virtual_cluster): ...

@pytest.mark.virtual(seeds=[])
async def test_no_seeds(virtual_cluster): ...

@pytest.mark.virtual(limit_s=20)
async def test_no_end(virtual_cluster):
    await asyncio.Event().wait()

@pytest.mark.usefixtures("virtual_cluster")
async def test_no_use_of_the_cluster(number=1):
    await asyncio.sleep(number)
"""


def test_usage_errors_have_short_messages(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(USAGE_ERRORS)
    result = run_with_plugins(pytester, "raftsim")
    result.assert_outcomes(passed=1, failed=3)
    result.stdout.fnmatch_lines(
        [
            "virtual_cluster *`async def`*raftsim.testing.simulate*",
            "the virtual marker *at least one seed*",
            "*_ test_no_end _*",
            "the program *20 s of virtual time*test_usage*.py:11, locks.py:*",
            "Failed with seed 0. To reproduce, run: *",
        ]
    )


FOREIGN_FIXTURE = """
import pytest

@pytest.fixture
def virtual_cluster():
    return "foreign"
"""
ANYIO_FIXTURES = """
import pytest

@pytest.fixture
def anyio_backend():
    return "asyncio"

@pytest.fixture
async def year():
    import datetime
    yield datetime.datetime.now().year
"""
FOREIGN_TESTS = """
def test_regular(virtual_cluster):
    assert virtual_cluster == "foreign"

@pytest.mark.anyio
async def test_async(year, virtual_cluster):
    assert virtual_cluster == "foreign" and year > 2023

@pytest.mark.parametrize("virtual_cluster", [1])
def test_parameter(virtual_cluster):
    assert virtual_cluster == 1
"""


@pytest.mark.integration
@pytest.mark.parametrize(
    "plugins", [["raftsim"], ["foreign", "raftsim"], ["raftsim", "foreign"]], ids=["conftest", "earlier", "later"]
)
def test_third_party_fixture_with_same_name_is_unaffected(pytester: pytest.Pytester, plugins: list[str]) -> None:
    module = "foreign" if "foreign" in plugins else "conftest"
    pytester.makepyfile(ANYIO_FIXTURES + FOREIGN_TESTS, **{module: FOREIGN_FIXTURE})
    run_with_plugins(pytester, "anyio", *plugins).assert_outcomes(passed=3)


WITH_ANYIO = """
@pytest.mark.anyio
async def test_marked(year, virtual_cluster):
    assert virtual_cluster.leader and year == 2023

class TestOverride:
    @pytest.fixture
    def virtual_cluster(self, virtual_cluster):
        return virtual_cluster.names

    @pytest.mark.anyio
    async def test_extended(self, year, virtual_cluster):
        assert virtual_cluster == ["n1", "n2", "n3"] and year == 2023
"""


@pytest.mark.integration
@pytest.mark.parametrize("plugins", [["anyio", "raftsim"], ["raftsim", "anyio"]], ids=" then ".join)
def test_anyio_marker_keeps_a_test_in_virtual_time(pytester: pytest.Pytester, plugins: list[str]) -> None:
    pytester.makepyfile(ANYIO_FIXTURES + WITH_ANYIO)
    run_with_plugins(pytester, *plugins).assert_outcomes(passed=2)


def test_nothing_is_registered_with_an_old_pluggy(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pytest, "hookimpl", lambda hookwrapper=False: hookwrapper)
    plugin = runpy.run_path(pytest_plugin.__file__)
    assert [name for name in plugin if name.startswith("pytest_")] == ["pytest_report_header"]
    assert "fixtures are disabled" in plugin["pytest_report_header"]()


SHARED_FIXTURES = """
import logging, os, time, warnings
import pytest

class Lazy:
    @property
    def __class__(self):
        raise RuntimeError("not configured")

@pytest.fixture
def settings(monkeypatch):
    monkeypatch.setenv("FROM_FIXTURE", "1")
    return Lazy()

@pytest.mark.virtual(seeds=3)
async def test_each_seed_starts_clean(virtual_cluster, settings, monkeypatch, caplog, capsys, recwarn):
    assert "FROM_FIXTURE" in os.environ and "FROM_TEST" not in os.environ
    assert time.monotonic() == virtual_cluster.now
    assert "logged" not in caplog.text
    assert not capsys.readouterr().out
    assert UserWarning not in [warning.category for warning in recwarn]
    monkeypatch.setenv("FROM_TEST", "1")
    monkeypatch.setattr(time, "monotonic", lambda: 5.0)
    logging.getLogger("app").error("logged")
    print("printed")
    warnings.warn("warned")

def test_the_real_clock_is_back():
    assert type(time.monotonic) is type(len)

async def test_undo_includes_fixtures(virtual_cluster, settings, monkeypatch):
    monkeypatch.undo()
    assert "FROM_FIXTURE" not in os.environ
"""


def test_pytest_fixtures_do_not_leak_between_seeds(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(SHARED_FIXTURES)
    run_with_plugins(pytester, "raftsim").assert_outcomes(passed=3)


LATE_CLEANUP = """
import time
from unittest import mock

async def test_with_a_mock(virtual_cluster, request):
    patch = mock.patch("time.time")
    patch.start()
    request.addfinalizer(patch.stop)

def test_the_real_clock_is_back():
    assert type(time.time) is type(len)
"""


@pytest.mark.integration
def test_mock_removed_in_teardown_restores_real_clock(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(LATE_CLEANUP)
    run_with_plugins(pytester, "raftsim").assert_outcomes(passed=2)


LATE_FAULTS = """
import asyncio
import pytest

@pytest.mark.virtual(seeds=2)
@pytest.mark.parametrize("delays", [[5, 5], [0.5, 5]], ids=["never", "sometimes"])
async def test_it(virtual_cluster, delays):
    virtual_cluster.after(delays.pop(), virtual_cluster.kill, "leader")
    await asyncio.sleep(1)
"""


@pytest.mark.integration
def test_fault_that_no_seed_reaches_is_reported(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(LATE_FAULTS)
    result = run_with_plugins(pytester, "raftsim")
    result.assert_outcomes(passed=2, warnings=1)
    result.stdout.fnmatch_lines(["*::test_it?never?", "*always returned before the action kill (*.py:7) finished*"])


MARKERS_WITHOUT_FIXTURE = """
import pytest

@pytest.mark.virtual(seeds=2)
def test_ours(): ...

@pytest.mark.virtual("machine")
def test_foreign(): ...
"""


@pytest.mark.integration
def test_marker_without_the_fixture_is_reported(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(MARKERS_WITHOUT_FIXTURE)
    result = run_with_plugins(pytester, "raftsim")
    result.assert_outcomes(passed=2, warnings=1)
    result.stdout.fnmatch_lines(["*::test_ours", "*this test runs once in real time*"])


HANGS = """
import asyncio, os, signal, time
import pytest

runs = []

def spin():
    while True:
        abs(0)

def time_out(then):
    signal.setitimer(signal.ITIMER_REAL, 0.05)  # Make pytest-timeout's timer expire early.
    then()

async def test_in_the_test(virtual_cluster):
    time_out(spin)

async def test_in_a_callback(virtual_cluster):
    asyncio.get_running_loop().call_soon(time_out, spin)
    await asyncio.sleep(1)

async def test_on_a_thread_that_never_exits(virtual_cluster):
    await asyncio.to_thread(time_out, lambda: os.read(os.pipe()[0], 1))

@pytest.mark.timeout(0)
async def test_in_the_replay(virtual_cluster):
    runs.append(1)
    assert len(runs) > 1
    spin()

async def test_a_later_test_is_unaffected(virtual_cluster):
    assert await asyncio.to_thread(time.monotonic) == virtual_cluster.now
"""


@pytest.mark.integration
def test_pytest_timeout_always_ends_a_test(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(HANGS)
    options = ("--disable-plugin-autoload", "-p", "raftsim", "-p", "timeout", "--timeout=100", "--tb=short")
    result = pytester.runpytest_subprocess(*options, timeout=200)
    result.assert_outcomes(passed=1, failed=4)
    result.stdout.fnmatch_lines([*["E * Timeout *"] * 3, "*a second run with this seed timed out."])


@pytest.mark.integration
def test_debugged_test_is_not_replayed(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("async def test_it(virtual_cluster):\n    breakpoint()\n    assert not virtual_cluster")
    command = (sys.executable, "-m", "pytest", "--disable-plugin-autoload", "-p", "raftsim", "-s")
    result = pytester.run(*command, stdin=b"continue\n", timeout=200)
    result.assert_outcomes(failed=1)
    assert "raftsim cluster" not in result.stdout.str()


MODULE_MARKER = """
import asyncio, itertools, pytest

pytestmark = pytest.mark.virtual(seeds=2)
runs = itertools.count()

@pytest.mark.virtual(limit_s=60)
async def test_it(virtual_cluster):
    virtual_cluster.pause("n1")
    await asyncio.sleep(0.1)
    assert next(runs) == 0
"""


@pytest.mark.integration
def test_test_inherits_its_seeds_and_its_report_shows_a_pause(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(MODULE_MARKER)
    result = run_with_plugins(pytester, "raftsim")
    result.stdout.fnmatch_lines(["E *Failed with seed 1.*", "*s  n1 is paused*"])


FAULTS_WITHOUT_EFFECT = """
import asyncio, pytest

@pytest.fixture
async def slow_teardown():
    yield
    await asyncio.sleep(1)

async def test_fault_during_teardown(virtual_cluster, slow_teardown):
    virtual_cluster.after(0.5, virtual_cluster.kill, "leader")

@pytest.mark.parametrize("delay", [0.5, 5], ids=["in_time", "late"])
async def test_endless_action(virtual_cluster, delay):
    async def restart_servers():
        while True:
            await asyncio.sleep(delay)
            virtual_cluster.restart("n1")

    virtual_cluster.after(0, restart_servers)
    virtual_cluster.pause("n2")
    await asyncio.sleep(1)

async def test_action_that_wakes_the_test(virtual_cluster):
    is_done = asyncio.Event()

    async def wake():
        is_done.set()

    virtual_cluster.after(1, wake)
    await is_done.wait()
"""


@pytest.mark.integration
def test_action_without_effect_is_reported(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(FAULTS_WITHOUT_EFFECT)
    result = run_with_plugins(pytester, "raftsim")
    result.assert_outcomes(passed=4, warnings=2)
    result.stdout.fnmatch_lines(["*::test_fault_during_teardown", "*::test_endless_action?late?", "*injected a fault*"])


SKIPS = """
import pytest

@pytest.mark.virtual(seeds=2)
@pytest.mark.parametrize("second", [lambda: pytest.skip("again"), lambda: pytest.fail("bug"), int])
async def test_it(virtual_cluster, second, tmp_path):
    if not any(tmp_path.iterdir()):
        (tmp_path / "first").touch()
        pytest.skip("no election")
    second()
"""


@pytest.mark.integration
def test_skip_only_ends_its_own_seed(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(SKIPS)
    result = run_with_plugins(pytester, "raftsim")
    result.assert_outcomes(skipped=1, failed=1, passed=1, warnings=1)
    result.stdout.fnmatch_lines(["*skipped 1 of its 2 seeds: no election"])


DECORATORS = """
import asyncio, functools, pytest

def with_own_loop(test):
    @functools.wraps(test)
    def wrapper(*args, **fixtures):
        asyncio.run(test(*args, **fixtures))
    return wrapper

class TestMethod:
    @with_own_loop
    async def test_decorated(self, virtual_cluster): ...

@pytest.mark.asyncio
async def test_plain(virtual_cluster): ...
"""


@pytest.mark.integration
def test_decorator_that_cannot_be_applied_is_reported(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(DECORATORS)
    result = run_with_plugins(pytester, "raftsim", "pytest_asyncio.plugin")
    result.assert_outcomes(passed=2)
    (warning,) = (line for line in result.outlines if "SimulationWarning: " in line)
    assert "ran without its decorator with_own_loop." in warning


STORED_MONKEYPATCH = """
import os, pytest

@pytest.fixture
def setenv(monkeypatch):
    monkeypatch.setenv("FROM_FIXTURE", "1")
    return monkeypatch.setenv

@pytest.mark.virtual(seeds=2)
async def test_it(virtual_cluster, setenv):
    assert "FROM_FIXTURE" in os.environ and "FROM_TEST" not in os.environ
    setenv("FROM_TEST", "1")

@pytest.mark.virtual(seeds=2)
async def test_dynamic_request(virtual_cluster, request):
    assert "FROM_TEST" not in os.environ
    request.getfixturevalue("monkeypatch").setenv("FROM_TEST", "1")

def test_both_patches_are_undone():
    assert not {"FROM_FIXTURE", "FROM_TEST"} & set(os.environ)
"""


@pytest.mark.integration
def test_patches_made_through_a_shared_fixture_do_not_leak_between_seeds(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(STORED_MONKEYPATCH)
    run_with_plugins(pytester, "raftsim").assert_outcomes(passed=3)


SLOWER_EACH_SEED = """
import asyncio, pytest

delays = [0, 60]

@pytest.mark.virtual(seeds=2, limit_s=5)
async def test_it(virtual_cluster):
    await asyncio.sleep(delays.pop(0))
"""


@pytest.mark.integration
def test_timeout_in_a_later_seed_points_to_earlier_seeds(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(SLOWER_EACH_SEED)
    result = run_with_plugins(pytester, "raftsim")
    result.stdout.fnmatch_lines(["the program didn't finish within 5 s*", "*an earlier seed left state behind."])


SEVERAL_ACTIONS = """
import asyncio, functools

async def test_second_fault(virtual_cluster):
    virtual_cluster.after(0.01, virtual_cluster.kill, "follower")
    virtual_cluster.after(5, virtual_cluster.kill, "leader")
    await asyncio.sleep(0.1)

async def test_nested_fault(virtual_cluster):
    virtual_cluster.after(0.01, virtual_cluster.after, 5, virtual_cluster.pause, "leader")
    await asyncio.sleep(0.1)

async def test_restart_as_the_fault(virtual_cluster):
    virtual_cluster.after(5, virtual_cluster.restart, "leader")
    virtual_cluster.link("n1", "n2", delay_s=0.01)

async def test_nothing_to_heal(virtual_cluster):
    async def flap():
        virtual_cluster.heal()
        virtual_cluster.disk("n1", repair=True)
        virtual_cluster.link("n1", "n2")
        virtual_cluster.clock("n1")
        await asyncio.sleep(5)
        virtual_cluster.isolate("leader")

    virtual_cluster.after(0, flap)
    await asyncio.sleep(0.1)

async def test_repairs_with_options(virtual_cluster):
    virtual_cluster.disk("n1", slow=2)
    virtual_cluster.after(5, functools.partial(virtual_cluster.disk, "n1", repair=True))
    virtual_cluster.link("n1", "n2", loss=0.1)
    virtual_cluster.after(5, virtual_cluster.link, "n1", "n2")

async def test_restart_as_a_repair(virtual_cluster):
    virtual_cluster.after(5, virtual_cluster.restart, virtual_cluster.kill("leader"))

async def test_unfinished_repair(virtual_cluster):
    async def heal_and_wait():
        virtual_cluster.heal()
        await asyncio.sleep(5)

    virtual_cluster.isolate("client")
    virtual_cluster.after(0.01, heal_and_wait)
    await asyncio.sleep(0.1)
"""


@pytest.mark.integration
def test_each_fault_that_never_ran_is_reported_but_repairs_are_not(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(SEVERAL_ACTIONS)
    pytester.makeini("[pytest]\nfilterwarnings = ignore:a fault had no effect")
    result = run_with_plugins(pytester, "raftsim")
    result.assert_outcomes(passed=7, warnings=4)
    result.stdout.fnmatch_lines(["*kill (*.py:5)*", "*pause (*.py:9)*", "*restart (*.py:13)*", "*action flap*"])


FIXTURE_REQUESTED_DURING_A_RUN = """
import os, pytest

@pytest.fixture
def environment(monkeypatch):
    monkeypatch.setenv("FROM_FIXTURE", "1")

@pytest.mark.virtual(seeds=2)
async def test_it(virtual_cluster, request, monkeypatch):
    request.getfixturevalue("environment")
    assert "FROM_FIXTURE" in os.environ and "FROM_TEST" not in os.environ
    monkeypatch.setenv("FROM_TEST", "1")
    request.getfixturevalue("tmp_path")

@pytest.fixture
def earlier_patch(monkeypatch):
    monkeypatch.setenv("FROM_FIXTURE", "0")

async def test_undo(virtual_cluster, earlier_patch, request, monkeypatch):
    request.getfixturevalue("environment")
    monkeypatch.undo()
    assert "FROM_FIXTURE" not in os.environ

def test_both_patches_are_undone():
    assert not {"FROM_FIXTURE", "FROM_TEST"} & set(os.environ)
"""


@pytest.mark.integration
def test_fixture_requested_during_a_run_keeps_its_patches(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(FIXTURE_REQUESTED_DURING_A_RUN)
    run_with_plugins(pytester, "raftsim").assert_outcomes(passed=3)


FAILURE_IN_A_TASK_GROUP = """
import asyncio, pytest

async def check():
    pytest.fail("lost a write")

async def test_it(virtual_cluster):
    async with asyncio.TaskGroup() as group:
        group.create_task(check())
"""


@pytest.mark.integration
def test_failure_in_a_task_group_shows_its_seed_and_events(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(FAILURE_IN_A_TASK_GROUP)
    result = run_with_plugins(pytester, "raftsim")
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*Failed with seed 0*", "*raftsim cluster*"])
