"""The `virtual_cluster` fixture and the `virtual` marker, as used by another project's tests."""

from __future__ import annotations

from pathlib import Path

import pytest

pytest_plugins = ["pytester"]

OWN = ("-p", "no:cacheprovider", "-p", "no:schemathesis", "-p", "no:randomly")  # the other project's options
STORY = """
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

def test_without_async(virtual_cluster): ...
"""


@pytest.mark.parametrize(
    "plugin", ["no:asyncio", pytest.param("asyncio", marks=pytest.mark.slow)], ids=["alone", "with pytest-asyncio"]
)
def test_a_project_tests_its_program(pytester: pytest.Pytester, plugin: str) -> None:
    pytester.makepyfile(STORY)
    result = pytester.runpytest_inprocess("-p", plugin, *OWN)
    result.assert_outcomes(passed=2, failed=2)
    line = next(line for line in result.outlines if "To reproduce, run" in line)
    assert (
        "virtual_cluster requires an `async def` test. In other tests, call raftsim.testing.simulate."
        in result.stdout.str()
    )
    command, seed = line.partition("To reproduce, run: pytest ")[2].rsplit(" --virtual-seed=")
    assert command == "'test_a_project_tests_its_program.py::TestMethods::test_one_fails[0.5]'"
    trace = Path(pytester.path, "run.trace")
    options = (f"--virtual-seed={seed}", f"--virtual-trace={trace}")
    pytester.runpytest_inprocess("-p", plugin, *OWN, command.strip("'"), *options).assert_outcomes(failed=1)
    assert trace.exists()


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


def test_a_failure_reports_what_happened_to_the_servers(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(FAILURES)
    result = pytester.runpytest_inprocess("-p", "no:asyncio", *OWN)
    result.assert_outcomes(failed=2)
    result.stdout.fnmatch_lines(
        [
            "*- raftsim cluster -*",
            "Recent faults, elections, and failed requests:",
            " * n? is the leader in term 1",
            " * n? is killed",
            "*- raftsim cluster -*",
            "A second run with this seed ended differently. *",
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
    pytester.runpytest_inprocess("-p", plugin, *OWN).assert_outcomes(passed=2)


WIDE = """
import aiohttp
import pytest
import pytest_asyncio

@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def session():
    async with aiohttp.ClientSession() as session:
        yield session

async def test_a_session_from_real_time(virtual_cluster, session):
    await session.get(virtual_cluster.address)
"""


def test_a_fixture_that_ran_in_real_time_is_reported(pytester: pytest.Pytester) -> None:
    pytester.makepyfile(WIDE)
    result = pytester.runpytest_inprocess("-p", "asyncio", *OWN)
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["E *The session fixture has module scope, so it ran in real time.*"])


MISTAKES = """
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
    pytester.makepyfile(MISTAKES)
    result = pytester.runpytest_inprocess("-p", "no:asyncio", *OWN)
    result.assert_outcomes(passed=1, failed=3)
    result.stdout.fnmatch_lines(
        [
            "virtual_cluster requires an `async def` test. In other tests, call raftsim.testing.simulate.",
            "the virtual marker requires at least one seed",
            "*_ test_no_end _*",
            "the program didn't finish within 20 s of virtual time. It's waiting at test_usage*.py:11, locks.py:*",
            "Failed with seed 0. To reproduce, run: *",
        ]
    )
