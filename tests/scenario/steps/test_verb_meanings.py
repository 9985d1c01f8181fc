"""What a step means in the cases that are easy to get wrong: unlisted servers, and servers in an unexpected state."""

import pytest

from raftsim.scenario import Cluster, Ended
from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import PASS, VIOLATED
from raftsim.testing import ClusterStateMachine

ZONES = "[{id: n1, zone: a}, {id: n2, zone: a}, {id: n3, zone: b}, {id: n4, zone: b}, {id: n5, zone: b}]"


def output_of(steps: str, nodes: str = "5") -> list[str]:
    """Run steps that must pass, and return the lines of the timeline."""
    lines: list[str] = []
    text = f"name: x\ncluster: {{nodes: {nodes}, raft_protocol: 3}}\nsteps: [{{until: {{converged: true}}}}, {steps}]"
    report = run_simulated(parse(text, "x.yaml"), 7, lambda line: lines.append(line.text))
    assert report.verdict == PASS, report.reason
    return lines


@pytest.mark.parametrize(
    ("value", "groups"),
    [
        ("[n1, n2]", "n1 n2 | n3 n4 n5"),
        ("[[n1, n2]]", "n1 n2 | n3 n4 n5"),
        ("[[n1], [n2]]", "n1 | n2 | n3 n4 n5"),
        ("[n1, [n2, n3]]", "n1 | n2 n3 | n4 n5"),
        ("[{zone: a}]", "n1 n2 | n3 n4 n5"),
        ("[n1, {others: n1}]", "n1 | n2 n3 n4 n5"),
        ("[[n1, n2]], unlisted: isolated", "n1 n2 | n3 | n4 | n5"),
    ],
)
def test_partition_names_every_group(value, groups):
    assert f"partition {groups}" in output_of(f"{{partition: {value}}}, {{run: 2s}}", ZONES)


def test_unlisted_servers_keep_working_together():
    output_of("{partition: [n1, n2]}, {run: 2s}, {put: 3, via: n4}, {put: 1, via: n1, acked: 0}")


def test_partitions_add_up():
    output_of("{partition: [n1, n2]}, {run: 1s}, {partition: [n1, n3]}, {run: 3s}, {check: {leader: none}}")


def test_restart_of_a_running_server_keeps_it_isolated():
    lines = output_of("{isolate: n1}, {restart: n1}, {run: 2s}, {put: 1, via: n1, acked: 0}")
    assert "restart n1 = n1" in lines


def test_restart_only_starts_the_servers_that_are_down_if_it_selects_any():
    assert "restart [n1, n2] = n2" in output_of("{crash: n2}, {restart: [n1, n2]}")


def test_restart_of_the_leader_ends_its_leadership():
    cluster = Cluster.simulated(seed=1)
    leader = cluster.wait_for_leader()
    cluster.restart(leader)
    assert cluster.leader != leader


@pytest.mark.parametrize("wait", ["true", "false"])
def test_write_is_refused_if_every_server_is_down(wait):
    lines = output_of(f"{{crash: all}}, {{attempt: {{write: {{a: b}}}}, wait: {wait}}}")
    assert "attempt write a=b  refused: no servers are running" in lines


def test_number_is_a_duration_in_seconds():
    assert {"run 2 s", "run 0.25 s"} <= set(output_of("{run: 2}, {run: 0.25}"))


@pytest.mark.parametrize("verb", ["crash", "stop", "pause"])
def test_generated_step_without_an_effect_is_skipped(verb):
    cluster = ClusterStateMachine().cluster_for(seed=1, nodes=3, snapshot_threshold=3)
    cluster.wait_for_leader()
    assert not cluster.try_step({"restart": "all"})
    assert not cluster.try_step({"resume": "all"})
    assert not cluster.try_step({"partition": ["all"]})
    assert cluster.try_step({verb: "n1"})
    assert not cluster.try_step({verb: "n1"})
    cluster.run("1s")
    cluster.finish()  # The skipped steps don't make the run vacuous.


@pytest.mark.parametrize("step", ["put: 3", "put: a=b", "get: {count: 2, every: 10ms}"])
def test_put_and_get_are_refused_if_every_server_is_down(step):
    output_of(f"{{crash: all}}, {{{step}, acked: 0}}")


def test_put_fails_like_any_refused_write_if_every_server_is_down():
    cluster = Cluster.simulated(seed=1)
    cluster.crash("all")
    with pytest.raises(Ended, match=r"3 writes: 3 refused .* every write must succeed") as end:
        cluster.put(3)
    assert end.value.verdict == VIOLATED


def test_watch_is_refused_if_every_server_is_down():
    lines = output_of("{crash: all}, {attempt: {read: {path: a, watch: 1s}}}")
    assert any(line.endswith("refused: no servers are running") for line in lines)
