"""Every Python cluster takes the same settings and calls, and its methods have real types."""

import asyncio
import inspect
import re
import subprocess
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest

from raftsim.faults.kinds.links import Cut
from raftsim.scenario import BadScenario, Cluster, Ended, TargetError
from raftsim.scenario.cluster_options import OPTIONS
from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import run_simulated
from raftsim.testing import ClusterError, VacuousTestWarning, VirtualCluster, simulate
from tests.docs.pages import REPOSITORY

# Each line that ends with `# wrong` must be a type error, and no other.
PROGRAM = """\
from typing import assert_type
from raftsim.scenario import Cluster
from raftsim.server.requests import Outcome
from raftsim.testing import RaftsimCluster, TestedCluster, VirtualCluster, simulate

def blocking(cluster: Cluster | RaftsimCluster | TestedCluster) -> None:
    assert_type(cluster.write("a", "b", via="n1"), Outcome)
    assert_type(cluster.wait_for_leader(other_than=cluster.kill("leader")), str)
    cluster.partition(["n1", "n2"], ["n3"])
    cluster.transfer("n2", within="1s")
    cluster.transfer("n2", inside="1s")  # wrong
    cluster.disk("n1", scratch=True)  # wrong
    cluster.until({"leadr": "one"})  # wrong

async def main(cluster: VirtualCluster) -> None:
    assert_type(await cluster.write("a", "b"), Outcome)
    await cluster.transfer("n2", within="1s")
    await cluster.fault({"crash": "n1"})
    cluster.hold({"to": "n2"}, as_="held")
    cluster.until({"leader": "one"})  # wrong
    await cluster.heal()  # wrong

simulate(main, nodes=5, product="nomad", network={"loss": "1%"})
simulate(main, node=5)  # wrong
"""


def in_both(body, **settings):
    """Return the results of a function without waits on a `Cluster` and on a `VirtualCluster`."""
    cluster = Cluster.simulated(**settings)
    cluster.wait_for_leader()

    async def main(virtual_cluster):
        return body(virtual_cluster)

    return body(cluster), simulate(main, require_effects=False, **settings)


@pytest.mark.integration
def test_methods_have_types(tmp_path):
    pytest.importorskip("mypy")
    (tmp_path / "calls.py").write_text(PROGRAM, encoding="utf-8")
    command = [sys.executable, "-m", "mypy", "--strict", f"--cache-dir={tmp_path / 'cache'}", tmp_path / "calls.py"]
    result = subprocess.run(command, cwd=REPOSITORY, capture_output=True, text=True, check=False)
    expected = {f"calls.py:{number}" for number, line in enumerate(PROGRAM.splitlines(), 1) if "# wrong" in line}
    assert set(re.findall(r"(\w+\.py:\d+): error:", result.stdout)) == expected, result.stdout + result.stderr


def test_only_methods_that_let_time_pass_are_awaited():
    awaited = {name for name, _ in inspect.getmembers(VirtualCluster, inspect.iscoroutinefunction)}
    assert awaited >= {"write", "value", "verify", "call", "add_peer", "wait_until", "until", "transfer", "fault"}
    assert awaited.isdisjoint({"kill", "stop", "restart", "partition", "heal", "clear_faults", "inject", "link"})
    assert not inspect.iscoroutinefunction(Cluster.write)


def test_settings_mean_the_same():
    def describe(cluster):
        scenario = cluster._scenario
        has_uuid = cluster.raft_id("n1") != cluster.rpc_address("n1")
        return len(cluster.names), has_uuid, scenario.cluster.node_settings.autopilot, scenario.network.model.loss

    settings = {"nodes": 11, "raft_protocol": 3, "autopilot": True, "network": {"loss": "1%"}}
    assert in_both(describe, **settings) == ((11, True, True, 0.01),) * 2
    assert {"nodes", "servers", "raft_protocol", "autopilot", "product", "network", "machine"} <= OPTIONS


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"nodes": 3, "servers": 3}, "either nodes or servers"),
        ({"nodes": 3, "cluster": {"nodes": 3}}, "not both"),
        ({"nodes": 26}, "from 1 to 25"),
        ({"tier": "agent"}, "doesn't support tier"),
    ],
)
def test_invalid_settings(settings, message):
    with pytest.raises(ClusterError, match=message):
        simulate(asyncio.sleep, **settings)


@pytest.mark.parametrize(
    "groups", [[["n1", "n2"], ["n3", "n4", "n5"]], [["n1", "n2"]], [[["n1", "n2"]]], [{"n2", "n1"}]]
)
def test_partition_takes_groups_in_any_form(groups):
    def cuts(cluster):
        cluster.partition(*groups)
        (row,) = cluster._context.fault_table.of(Cut)
        return {frozenset(link) for link in row.fault.targets}

    assert in_both(cuts, nodes=5) == ({frozenset((a, b)) for a in ("n1", "n2") for b in ("n3", "n4", "n5")},) * 2


def test_each_argument_of_partition_is_a_group():
    def cuts(cluster):
        cluster.partition("n1", "n2")
        (row,) = cluster._context.fault_table.of(Cut)
        return len(row.fault.targets)

    assert in_both(cuts) == (6, 6)


def test_follower_is_selected_during_an_election():
    def kill_both(cluster):
        return {cluster.kill("leader"), cluster.kill("follower"), cluster.kill("follower:1")}

    assert in_both(kill_both) == ({"n1", "n2", "n3"},) * 2


@pytest.mark.parametrize(("head", "is_skipped"), [("", False), ("violates: election safety\n", True)])
def test_counterexample_skips_a_follower_during_an_election(head, is_skipped):
    lines = []
    steps = "steps: [{until: {leader: one}}, {crash: leader}, {crash: follower}]"
    assert run_simulated(parse(f"name: a\n{head}{steps}", "a.yaml"), 0, lines.append).verdict == "pass"
    assert any(line.text.startswith("skipped") for line in lines) == is_skipped


def test_clear_faults_reports_a_server_that_cannot_start():
    def clear(cluster):
        cluster.kill(cluster.disk("n1", rot=2))
        cluster.clear_faults()
        return cluster.status("n1")

    with pytest.warns(VacuousTestWarning, match="clear_faults: n1 failed to start: "):
        assert in_both(clear, disks={"form": "bytes"}) == (None, None)
    lines = []
    cluster = Cluster.simulated(on_output=lines.append, disks={"form": "bytes"})
    cluster.wait_for_leader()
    clear(cluster)
    assert lines[-1].text.startswith("n1 failed to start: ")


@pytest.mark.parametrize(
    ("later", "verdict"),
    [
        ("{put: 1}", "vacuous"),
        ("{restart: n1, starts: false}", "pass"),
        ("{remove: n1}", "pass"),
        ("{wipe: n1}, {clear_faults: true}", "pass"),
    ],
)
def test_run_cannot_pass_without_a_server_that_it_meant_to_start(later, verdict):
    steps = "{put: 3}, {disk: {node: n1, rot: 2}}, {crash: n1}, {clear_faults: true}, {until: {leader: one}}"
    scenario = parse(
        f"name: a\ndisks: {{form: bytes}}\nsteps: [{{until: {{leader: one}}}}, {steps}, {later}]", "a.yaml"
    )
    report = run_simulated(scenario, 0, lambda _: None)
    assert report.verdict == verdict, report.reason
    assert ("clear_faults: n1 failed to start: " in report.reason) == (verdict == "vacuous")


def test_default_within_applies_to_requests_and_steps():
    async def main(cluster):
        cluster.pause("all")
        assert (await cluster.write("a", "b")).reason == "no response within 3 s"
        with pytest.raises(Ended, match="3 s"):
            await cluster.until({"leader": "one"})

    simulate(main, default_within="3s")
    cluster = Cluster.simulated(default_within="3s")
    cluster.pause("all")
    assert cluster.write("a", "b").reason == "no response within 3 s"
    with pytest.raises(TimeoutError, match="within 3 s"):
        cluster.value("a")
    assert parse("{name: a, default_within: 3s, steps: [{put: 1}]}", "a.yaml").steps[0].action.within_s == 3


def test_link_joins_exactly_two_hosts():
    def changed_links(cluster):
        for _ in range(5):
            cluster.link("leader", "follower", loss=1)
            (row,) = cluster._context.fault_table.rows
            (a, b), other_direction = row.fault.targets
            assert other_direction == (b, a)
            cluster.heal()
        with pytest.raises(BadScenario, match="'all' selects 5 servers"):
            cluster.link("n1", "all", loss=1)

    in_both(changed_links, nodes=5)


def test_clock_can_jump_by_days():
    assert in_both(lambda cluster: cluster.clock("n1", jump_s=timedelta(days=30))) == ("n1", "n1")


def test_forgotten_await_fails_the_run():
    async def main(cluster):
        cluster.check({"voters": 9})
        await cluster.write("a", "b")

    with pytest.raises(RuntimeError, match=r"test_one_interface.py:\d+: check\(\) was never awaited"):
        simulate(main)


def test_canceled_call_counts_as_awaited():
    async def main(cluster):
        task = asyncio.create_task(cluster.write("a", "b"))
        task.cancel()
        return await cluster.value("a")

    assert simulate(main) is None


def test_concurrent_steps_keep_their_own_meanings():
    async def main(cluster):
        generated = asyncio.create_task(cluster.fault({"run": "1s"}))
        await asyncio.sleep(0.1)
        killed = cluster.kill("n1"), cluster.kill("n1")  # Only a generated step is impossible without an effect.
        await generated
        return killed

    assert simulate(main, require_effects=False) == ("n1", "n1")


def test_fixture_verifies_background_writes_and_allows_for_a_restore():
    async def main(cluster):
        await cluster.put(20, wait=False)
        await cluster.verify()
        await cluster.write("a", "saved")
        await cluster.save("backup")
        await cluster.write("a", "discarded")
        await cluster.restore("backup")
        await cluster.verify()
        return await cluster.value("a")

    assert simulate(main) == "saved"


def test_observations_and_keywords():
    def observe(cluster):
        assert cluster.status("leader")["role"] == "leader"
        assert cluster.kill(name=cluster.pause(name=cluster.disk(name="n1", stall=1))) == "n1"
        assert cluster.crash(servers=["n2", "n3"]) == ("n2", "n3")
        return cluster.leader, cluster.status("n1"), [status.process for status in cluster.status()]

    assert in_both(observe) == ((None, None, ["dead"] * 3),) * 2


def test_errors_share_a_base_class():
    assert all(issubclass(error, ClusterError) for error in (BadScenario, Ended, TargetError))
    with pytest.raises(TargetError, match="can only reach simulated servers through simulate"):
        Cluster.simulated().http_address("n1")


def test_requests_avoid_a_leader_without_quorum(tmp_path):
    cluster = Cluster.simulated(nodes=5)
    old = cluster.wait_for_leader()
    assert cluster.write("a", "b").ok
    cluster.partition([old])
    assert cluster.value("a") == "b"
    assert cluster.wait_for_leader() != old
    assert {cluster.write("a", "c").kind for _ in range(10)} == {"ok"}
    cluster.save_scenario(tmp_path / "saved.yaml")


def test_value_retries():
    cluster = Cluster.simulated(settings={"leader_wait": "10ms"})
    assert cluster.value("a") is None  # The first reads are refused, because there's no leader yet.


def test_only_links_accept_the_client():
    async def main(cluster):
        with pytest.raises(BadScenario, match="unknown server 'client'"):
            cluster.kill("client")

    simulate(main)


def test_fault_without_an_effect_is_reported():
    async def main(cluster):
        cluster.kill(cluster.kill("n1"))
        await cluster.fault({"isolate": "n2"})
        cluster.link("n2", "n3", delay_s=0.1)
        cluster.link("n2", "n3")

    with pytest.warns(VacuousTestWarning, match="no effect: crash n1: n1 is not running; link [^;]*0.1s[^;]*$"):
        simulate(main)


@pytest.mark.virtual(product="nomad", raft_protocol=3)
async def test_virtual_cluster_holds_messages_and_transfers(virtual_cluster):
    follower = virtual_cluster.pick("follower", as_="next")[0]
    virtual_cluster.hold({"to": follower}, as_="late")
    assert (await virtual_cluster.write("a", "b")).ok
    assert virtual_cluster.status(follower)["last_log_index"] < virtual_cluster.commit_index()
    virtual_cluster.deliver("late")
    await virtual_cluster.transfer("next")
    assert await virtual_cluster.wait_for_leader() == follower
    virtual_cluster.stop("leader")  # It's synchronous, even though it may wait for a transfer.
    assert virtual_cluster.status(follower) is None


@pytest.mark.live
@pytest.mark.integration
def test_live_cluster_has_urls():
    with Cluster.launch("live", nodes=1) as cluster:
        assert cluster.address == cluster.environment()["NOMAD_ADDR"] == cluster.http_address("n1")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"{cluster.address}/v1/status/leader", timeout=30) as response:
            assert cluster.rpc_address("n1") in response.read().decode()
        assert [status.role for status in cluster.status()] == ["leader"]


@pytest.mark.live
@pytest.mark.integration
@pytest.mark.raftsim(in_process=True)
def test_threads_share_a_live_cluster(raftsim_cluster, monkeypatch):
    read_status = raftsim_cluster._target._status

    def read_slowly(name):  # so that the threads' polls overlap
        time.sleep(0.01)
        return read_status(name)

    monkeypatch.setattr(raftsim_cluster._target, "_status", read_slowly)

    def use(number):
        if number % 10 == 0:
            raftsim_cluster.clock("n1")
        return raftsim_cluster.address

    with ThreadPoolExecutor(4) as threads:
        assert set(threads.map(use, range(40))) <= {*map(raftsim_cluster.http_address, raftsim_cluster.names)}
