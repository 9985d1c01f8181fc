"""A property test's own client reaches the example's cluster."""

import asyncio
import datetime as dt
import gc
import json
import os
import random
import socket
import sys
import threading
import time
import urllib.request
from contextlib import suppress

import aiohttp
import httpx
import nomad
import pytest
import requests
from hypothesis import Phase, given, seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import rule, run_state_machine_as_test

from raftsim.client import Client
from raftsim.scenario import InvariantBroken, TargetError
from raftsim.testing import (
    ClusterStateMachine,
    OutsideSimulation,
    SimulationStalled,
    VacuousTestWarning,
    clusters,
    evidence_totals,
    faults,
)
from raftsim.testing.virtual import example_program
from raftsim.virtual.cpython_internals import check_interpreter
from tests.depth import scaled

CONFIGURATION = "/v1/operator/raft/configuration"
SEARCH = settings(deadline=None, database=None, report_multiple_bugs=False, phases=[Phase.generate])


def examples(count, **options):
    return settings(SEARCH, max_examples=scaled(count, at_least=count), **options)


def once(function, **head):
    """Call `function` with one generated cluster that has a leader."""

    @examples(1)
    @given(clusters(nodes=3, **head))
    def test(cluster):
        cluster.wait_for_leader()
        function(cluster)

    test()


def started(test):
    """Start an example as the steps that Hypothesis prints do."""
    state = test()
    state.start_cluster(cluster=state.cluster_for(seed=0, nodes=3, snapshot_threshold=2))
    return state


def process_state():
    functions = time.monotonic, time.sleep, os.urandom, vars(socket.socket).get("__new__"), threading.Thread.start
    return functions, gc.isenabled(), os.environ.get("NO_PROXY"), threading.active_count(), dt.date.today().year  # noqa: DTZ011


@pytest.fixture(autouse=True)
def unchanged_process():
    before = process_state()
    yield
    assert process_state() == before


async def with_aiohttp(cluster):
    async with asyncio.timeout(5), aiohttp.ClientSession() as session:
        response = await session.get(cluster.address + CONFIGURATION)
        return await response.json()


def with_nomad(cluster):
    return nomad.Nomad(address=cluster.address).operator.get_configuration()


@pytest.mark.parametrize(
    "read",
    [
        lambda cluster: json.load(urllib.request.urlopen(cluster.http_address("n2") + CONFIGURATION)),
        lambda cluster: requests.get(cluster.address + CONFIGURATION, timeout=1).json(),
        lambda cluster: httpx.get(cluster.address + CONFIGURATION).json(),
        with_nomad,
        lambda cluster: asyncio.run(with_aiohttp(cluster)),  # The loop starts before the first address.
        lambda cluster: cluster.address and asyncio.run(with_aiohttp(cluster)),
    ],
)
def test_unmodified_client_reads_the_configuration(read):
    def check(cluster):
        assert len(read(cluster)["Servers"]) == 3

    once(check)


def test_timer_from_before_the_first_address_fires_in_virtual_time():
    check_interpreter.cache_clear()  # The process's first run may start inside a loop.

    async def wait_forever(cluster):
        async with asyncio.timeout(30):
            assert cluster.address
            await asyncio.Event().wait()

    def check(cluster):
        start = cluster.now
        with pytest.raises(TimeoutError):
            asyncio.run(wait_forever(cluster))
        assert cluster.now - start == pytest.approx(30)

    once(check)


@pytest.mark.hypothesis
def test_hypothesis_keeps_real_time_and_its_randomness():
    random_state, seen = random.getstate(), []

    @examples(3, deadline=dt.timedelta(seconds=50))
    @given(clusters(nodes=1), st.data())
    def test(cluster, data):
        cluster.http_address("n1")
        time.sleep(60)
        seen.append((cluster.now, data.draw(st.integers())))

    test()
    assert {now for now, _ in seen} == {60}
    assert random.getstate() == random_state


def test_other_hosts_are_out_of_reach():
    def connect(cluster):
        assert cluster.address
        socket.create_connection(("peer.invalid", 80))

    with pytest.raises(OutsideSimulation, match=r"peer\.invalid is outside the simulation"):
        once(connect)


def test_new_and_restarted_servers_have_urls():
    def check(cluster):
        cluster.crash("n1")
        url = cluster.http_address("n1")
        with pytest.raises(requests.ConnectionError):
            requests.get(url, timeout=1)
        for step in ({"restart": "n1"}, {"crash": "n1"}, {"restart": "n1"}):
            cluster.fault(step)
        cluster.repair()
        for name in ("n1", cluster.add_peer().server):
            assert len(requests.get(cluster.http_address(name) + CONFIGURATION, timeout=1).json()["Servers"]) == 4

    once(check)


def test_acls_apply_to_the_client():
    def check(cluster):
        assert requests.get(cluster.address + CONFIGURATION, timeout=1).status_code == 403

    once(check, cluster={"acl": True})


@pytest.mark.hypothesis
def test_unreachable_clusters_say_why():
    with pytest.raises(TargetError, match="agent tier"):
        once(lambda cluster: cluster.address, tier="agent")
    ended = []
    once(ended.append)
    with pytest.raises(TargetError, match="example has ended"):
        ended[0].http_address("n1")
    with pytest.raises(TargetError, match="one simulated cluster at a time"):
        examples(1)(given(clusters(), clusters())(lambda a, b: a.http_address("n1") + b.http_address("n1")))()


def test_endless_retries_fail_the_example(monkeypatch):
    monkeypatch.setattr(example_program, "LIMIT_S", 5)

    def retry(cluster):
        assert cluster.address
        cluster.run("10s")  # The test's own waits don't count.
        while True:
            with suppress(Exception):
                time.sleep(1)

    with pytest.raises(SimulationStalled, match="within 5 s of virtual time"):
        once(retry)


def retry_with_bare_except():
    while True:
        try:
            time.sleep(1)
        except:  # noqa: E722
            continue


def retry_with_suppress():
    while True:
        with suppress(BaseException):
            time.sleep(1)


@pytest.mark.parametrize("loop", [retry_with_bare_except, retry_with_suppress])
def test_retries_that_swallow_everything_fail_without_a_spurious_context(loop, monkeypatch):
    monkeypatch.setattr(example_program, "LIMIT_S", 5)

    def retry(cluster):
        assert cluster.address
        loop()

    with pytest.raises(SimulationStalled, match="within 5 s of virtual time") as caught:
        once(retry)
    assert caught.value.__cause__.__context__ is None
    assert sys.exception() is None


def test_client_cannot_swallow_a_violation():
    def remove_leader(cluster):
        url, address = cluster.address, cluster.rpc_address("leader")
        with suppress(Exception):
            requests.delete(f"{url}/v1/operator/raft/peer", params={"address": address}, timeout=1)

    with pytest.raises(Exception, match="commit quorum") as caught:
        once(remove_leader, mutant="removed-leader-counts-itself")
    assert type(caught.value).__name__ == InvariantBroken.__name__


# Faults during a call


def remove_follower(urls, *, chooses_again):
    peer = None
    for url in urls * 100:
        try:
            response = requests.get(url + CONFIGURATION, timeout=1)
            response.raise_for_status()
            servers = response.json()["Servers"]
            if peer is None or chooses_again:
                peer = next(server["ID"] for server in servers if not server["Leader"])
            if peer in [server["ID"] for server in servers]:
                requests.delete(f"{url}/v1/operator/raft/peer", params={"id": peer}, timeout=1).raise_for_status()
        except requests.RequestException:
            time.sleep(0.2)
        else:
            return


def removal_test(runs, *, chooses_again):
    @seed(0)
    @given(clusters(nodes=5), faults(most=4))
    def test(cluster, steps):
        cluster.wait_for_leader()
        with cluster.injecting(steps):
            remove_follower([cluster.http_address(name) for name in cluster.names], chooses_again=chooses_again)
        cluster.repair()
        runs.append((steps, cluster.now))
        assert len(cluster.configuration().voters) == 4

    return test


def test_lost_response_is_found_and_shrunk():
    runs = []
    with pytest.raises(AssertionError) as caught:
        examples(300, phases=[Phase.generate, Phase.shrink])(removal_test(runs, chooses_again=True))()
    assert len(runs[-1][0]) <= 2
    assert sum("receives DELETE /v1/operator/raft/peer" in note for note in caught.value.__notes__) >= 2


def test_correct_script_passes_and_repeats(capsys):
    first, second = [], []
    for runs in (first, second):
        examples(15)(removal_test(runs, chooses_again=False))()
    assert first == second
    assert not capsys.readouterr().out  # The faults' thread isn't in the example, so its notes could be printed.


def test_injected_faults_end_and_others_stay():
    def check(cluster):
        cluster.crash("n3")
        with cluster.injecting([{"crash": "n1"}]):
            time.sleep(2)
            assert cluster.status("n1") is None
            time.sleep(10)
            assert cluster.status("n1") is not None
        with cluster.injecting([{"crash": "n2"}]):
            time.sleep(2)
        assert [name for name in cluster.names if cluster.status(name)] == ["n1", "n2"]

    with pytest.warns(VacuousTestWarning, match="before any step could run"), evidence_totals.collecting():
        once(inject_nothing)
    once(check)


def test_faults_without_a_request_are_reported():
    def only_sleep(cluster):
        for _ in range(20):
            with cluster.injecting([{"crash": "n1"}]):
                time.sleep(1.1)

    with pytest.warns(VacuousTestWarning, match="no server got a request"), evidence_totals.collecting():
        once(only_sleep)


def test_one_step_needs_no_list():
    def check(cluster):
        with cluster.injecting({"attempt": {"remove": "n3"}, "within": "2s"}):
            requests.get(cluster.address + CONFIGURATION, timeout=1)
            time.sleep(5)
        assert "n3" not in cluster.configuration().members

    once(check)


def inject_nothing(cluster):
    with cluster.injecting([{"crash": "leader"}]):
        pass


# State machines


class Writers(ClusterStateMachine):
    """Writes to the variables that the built-in rules and the test also use."""

    async def set_up(self):
        self.client = Client([self.cluster.rpc_address(name) for name in self.cluster.names])
        await self.client.put("shared", {"value": "first"})

    @rule(path=st.sampled_from(["shared", "property-test/a"]), method=st.sampled_from(["PUT", "DELETE"]))
    def send(self, path, method):
        self.cluster.write(path, "own")
        with suppress(requests.RequestException):
            url = f"{self.cluster.http_address('n1')}/v1/var/{path}"
            requests.request(method, url, json={"Items": {"value": "client"}}, timeout=1)

    @rule(steps=faults(most=2))
    async def put(self, steps):
        with self.cluster.injecting(steps), suppress(Exception):
            await asyncio.wait_for(self.client.put("property-test/b", {"value": "client"}), 1)

    async def check_final_state(self):
        await self.client.close()
        self.cluster.value("shared")


@pytest.mark.hypothesis
def test_clients_writes_raise_no_false_alarm():
    with evidence_totals.collecting() as totals:
        run_state_machine_as_test(seed(0)(Writers), settings=examples(5, stateful_step_count=15, backend="raftsim"))
    assert "; send: " in totals.summaries[0][0]
    assert totals.evidence["Writers"].outcomes()["put"]["ok"]


def test_printed_steps_run_async_rules():
    state = started(Writers)
    state.put(steps=[])
    state.send(path="shared", method="DELETE")
    assert (state.cluster.value("property-test/b"), state.cluster.value("shared")) == ("client", None)
    state.teardown()


def test_failing_printed_step_returns_to_real_time():
    class Failing(ClusterStateMachine):
        @rule()
        def fail(self):
            raise KeyError(self.cluster.address)

    with pytest.raises(KeyError):
        started(Failing).fail()


def test_steps_without_teardown_end_with_their_test():
    class Reader(ClusterStateMachine):
        pass

    with evidence_totals.collecting():
        assert started(Reader).cluster.address


@pytest.mark.hypothesis
def test_failure_with_a_client_saves_no_scenario(tmp_path):
    class Failing(ClusterStateMachine):
        failure_directory = tmp_path

        def set_up(self):
            requests.get(self.cluster.address + CONFIGURATION, timeout=1)
            with pytest.raises(ValueError, match="can't repeat its requests"):
                self.cluster.save_scenario(tmp_path / "own.yaml")
            raise KeyError

    with pytest.raises(KeyError) as caught:
        run_state_machine_as_test(Failing, settings=examples(1))
    notes = "\n".join(caught.value.__notes__)
    assert "No scenario was saved" in notes
    assert "raftsim run" not in notes
    assert not list(tmp_path.iterdir())
