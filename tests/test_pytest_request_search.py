"""The `faults` argument of the `virtual` marker, as used by another project's tests."""

import shlex

import pytest

pytest_plugins = ["pytester"]

TESTS = """
import sys
import pytest
import requests
from raftsim.testing import simulate

pytestmark = pytest.mark.virtual(faults=1, max_runs=2)

def get(url):
    try:
        return requests.get(url, timeout=9).status_code
    except requests.RequestException:
        return False

@pytest.fixture
def url(virtual_cluster):
    return virtual_cluster.address + "/v1/status/leader"

@pytest.mark.virtual(seeds=2)
async def test_passes(virtual_cluster, url):
    if not get(url):
        pytest.skip()

async def test_fails(virtual_cluster, url):
    if not get(url):
        sys.exit("gave up")
    await virtual_cluster.settle()

@pytest.mark.virtual(faults=7)
async def test_invalid(virtual_cluster):
    pass

def test_sync():
    async def main(cluster):
        get(cluster.address + "/v1/status/peers")

    simulate(main, faults=1, max_runs=1)
"""


def run(pytester, *arguments):
    return pytester.runpytest_subprocess("--disable-plugin-autoload", "-p", "raftsim.pytest_plugin", *arguments)


@pytest.mark.integration
def test_search_reports_through_xdist_and_can_be_repeated(pytester):
    pytester.makepyfile(test_script=TESTS)
    result = run(pytester, "-p", "xdist.plugin", "-n1")
    result.assert_outcomes(passed=2, failed=2)
    report = ["*Request 1, GET /v1/status/leader, was handled, and the response never came.", "*200  <- no-response"]
    result.stdout.fnmatch_lines(
        [
            *report,
            "the virtual marker is invalid: faults must be 0, 1, or 2*",
            "*raftsim request faults*",
            "test_script.py::test_passes: 2 requests over 2 seeds, 2 runs with one fault.*",
            "*Left out: 2 runs that the test skipped.",
            "test_script.py::test_sync: 1 request, 1 run with one fault.*",
        ]
    )
    command = next(line for line in result.outlines if "To reproduce" in line).partition("run: pytest ")[2]
    assert command == "test_script.py::test_fails --virtual-seed=0 --virtual-faults=1:no-response"
    rerun = run(pytester, *shlex.split(command))
    rerun.stdout.fnmatch_lines([*report, "*raftsim cluster*"])
    rerun.stdout.no_fnmatch_line("*ended differently*")


@pytest.mark.integration
def test_invalid_faults_on_the_command_line(pytester):
    pytester.makepyfile(test_script=TESTS)
    result = run(pytester, "--virtual-faults=1:nothing")
    assert result.ret == pytest.ExitCode.USAGE_ERROR
    result.stdout.fnmatch_lines(["*--virtual-faults: unknown fault 'nothing'*"])


FIXTURES = """
import itertools
import pytest
import requests

@pytest.fixture
def variable(virtual_cluster):
    url = virtual_cluster.address + "/v1/var/a"
    requests.put(url, json={"Items": {"a": "b"}}, timeout=1).raise_for_status()
    yield url
    requests.delete(url, timeout=1).raise_for_status()

def get(url):
    try:
        requests.get(url, timeout=1)
    except requests.RequestException:
        pass

@pytest.mark.virtual(max_runs=2)
async def test_fixture(virtual_cluster, variable):
    get(variable)

RUNS = itertools.count()

async def test_varies(virtual_cluster):
    get(f"{virtual_cluster.address}/v1/var/{next(RUNS)}")
"""


@pytest.mark.integration
def test_search_from_the_command_line_spares_fixtures_and_is_in_the_repeat_command(pytester):
    pytester.makepyfile(test_script=FIXTURES)
    result = run(pytester, "--virtual-faults=1")
    result.assert_outcomes(passed=1, failed=1)
    result.stdout.fnmatch_lines(
        [
            "*run: pytest test_script.py::test_varies --virtual-seed=0 --virtual-faults=1",
            "test_script.py::test_fixture: 1 request, 2 runs with one fault.*",
            "*Left out: 2 requests from a fixture's setup or teardown, or after settle().",
        ]
    )
