"""A saved scenario replays a Python program's run."""

from contextlib import suppress
from datetime import timedelta
from math import inf

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.scenario import Cluster, Ended
from raftsim.scenario.interactive.user_steps import InteractiveSteps
from raftsim.scenario.language.load import load
from raftsim.scenario.language.read_steps import MAX_STEPS
from raftsim.scenario.runner import run_simulated
from raftsim.testing import TestedCluster, faults
from tests.machine.tickets import Silent


def assert_replays(cluster, output, directory):
    file = directory / "saved.yaml"
    cluster.save_scenario(file)
    replayed = []
    report = run_simulated(load(str(file)), cluster.seed, replayed.append, digested=False)
    assert report.verdict in ("pass", "vacuous"), report.reason
    assert report.events == cluster._context.target.events()
    assert [line.text for line in replayed[: len(output)]] == [line.text for line in output]


@given(st.integers(0, 1000), faults(8, membership=True), st.text(), st.binary())
def test_random_runs_replay(tmp_path_factory, seed, steps, text, data):
    output = []
    cluster = TestedCluster.simulated(seed, output.append)
    cluster.wait_for_leader()
    cluster.command(data)
    for step in steps:
        cluster.fault(step)
        cluster.write("key", text)
    assert_replays(cluster, output, tmp_path_factory.mktemp("run"))


def test_python_durations_and_a_machine_without_samples(tmp_path):
    output = []
    cluster = Cluster.simulated(3, output.append, machine=Silent, cluster={"heartbeat": 0.05})
    cluster.wait_for_leader(within=5)
    cluster.run(0.25)
    assert cluster.command(b"sell", within=timedelta(seconds=1)).value == 1
    cluster.query(("sold", b"\xff"), within="2x")
    cluster.verify()
    cluster.check({"leader": "one"})
    assert_replays(cluster, output, tmp_path)


def test_run_that_is_too_long_is_not_truncated(tmp_path):
    cluster = Cluster.simulated()
    for _ in range(MAX_STEPS + 2):
        cluster.run("1ms")
    with pytest.raises(ValueError, match="steps"):
        cluster.save_scenario(tmp_path / "saved.yaml")
    assert not list(tmp_path.iterdir())


def test_manual_step_with_a_duration_in_seconds_is_saved_with_its_unit():
    steps = InteractiveSteps(Cluster.simulated()._context.target, {})
    steps.do({"disk": {"node": "n1", "stall": 2}})
    assert "stall: 2s" in steps.script


@pytest.mark.parametrize(
    "call",
    [
        lambda cluster: cluster.write("a", 5),
        lambda cluster: cluster.write("a", "b", within=inf),
        lambda cluster: cluster.check({"voters": 9}),
        lambda cluster: (cluster.crash("all"), cluster.remove("n1")),
    ],
)
def test_run_that_would_not_replay_is_not_saved(call, tmp_path):
    cluster = Cluster.simulated()
    with suppress(Ended):
        call(cluster)
    cluster.run(1)
    with pytest.raises(ValueError, match=r"string|infinity|replay would stop"):
        cluster.save_scenario(tmp_path / "saved.yaml")
