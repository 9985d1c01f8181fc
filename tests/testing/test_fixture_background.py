"""A fixture's background faults, requests, and `always` conditions apply while the test's own code runs."""

import asyncio
import time
from contextlib import suppress
from unittest.mock import Mock

import pytest
import requests

from raftsim.scenario import Ended
from raftsim.testing import simulate
from raftsim.testing.background_thread import BackgroundThread
from tests.polling import wait_until

pytest_plugins = ["pytester"]
CRASHES = {"every": "1s", "crash": {"for": "500ms"}}


@pytest.mark.parametrize("is_blocking", [False, True])
def test_background_faults_strike_while_the_program_waits(is_blocking):
    async def main(cluster):
        running = []
        for _ in range(50):
            time.sleep(0.1) if is_blocking else await asyncio.sleep(0.1)  # noqa: ASYNC251
            running.append(sum(status.raft is not None for status in cluster.status()))
        cluster.clear_faults()
        return running

    running = simulate(main, background=CRASHES)
    assert 3 in running[running.index(2) :]
    assert simulate(main, background=CRASHES) == running


@pytest.mark.parametrize("wait_s", [0, 5])
def test_always_fails_a_program_that_swallows_errors(wait_s):
    async def main(cluster):
        await asyncio.sleep(1)
        cluster.kill("leader")
        with suppress(Exception):
            time.sleep(wait_s)  # noqa: ASYNC251

    with pytest.raises(Ended, match=r"always \{leader: one\} no longer holds"):
        simulate(main, always={"leader": "one"})


@pytest.mark.virtual(always={"leader": "one"})
async def test_requests_continue_while_the_program_waits(virtual_cluster):
    before = virtual_cluster.commit_index()
    await virtual_cluster.put(20, wait=False)
    await asyncio.sleep(1)
    assert virtual_cluster.commit_index() == before + 20


@pytest.mark.live
@pytest.mark.raftsim(nodes=1, in_process=True)
def test_live_requests_continue_while_the_program_waits(raftsim_cluster):
    url = f"{raftsim_cluster.address}/v1/vars"
    raftsim_cluster.put({"count": 5, "keys": 5}, wait=False)
    wait_until(lambda: len(requests.get(url, timeout=30).json()) == 5)
    raftsim_cluster.verify()


@pytest.mark.live
@pytest.mark.integration
def test_live_background_fault_violates_always(pytester):
    pytester.makepyfile("""
        import pytest, requests, time

        @pytest.mark.raftsim(
            nodes=1,
            in_process=True,
            always={"leader": "one"},
            background={"every": "2s", "keep_quorum": False, "crash": {"for": "1m"}},
        )
        def test_waits_for_a_crash(raftsim_cluster):
            url = raftsim_cluster.http_address("n1")
            with pytest.raises(requests.RequestException):
                while requests.get(f"{url}/v1/status/leader", timeout=30) is not None:
                    time.sleep(0.05)
    """)
    result = pytester.runpytest_subprocess()
    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*always {leader: one} no longer holds*"])


@pytest.mark.live
@pytest.mark.raftsim(nodes=1, in_process=True)
def test_live_requests_continue_during_a_blocking_condition(raftsim_cluster):
    url = f"{raftsim_cluster.address}/v1/vars"

    def has_all_writes():
        wait_until(lambda: len(requests.get(url, timeout=30).json()) == 5)
        return True

    raftsim_cluster.put({"count": 5, "keys": 5, "clients": 1}, wait=False)
    raftsim_cluster.wait_until(has_all_writes)
    raftsim_cluster.verify()


def test_method_makes_up_for_a_turn_that_it_blocked():
    context = Mock(has_background_work=True)
    background = BackgroundThread(context)
    background._thread = Mock()  # The test takes its place.
    with background.paused():
        background._take_turn()
        context.pump.assert_not_called()
    context.pump.assert_called_once()
