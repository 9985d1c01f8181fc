"""The scenarios that raftsim saved before 0.7.0 keep the meanings that their steps had then."""

from dataclasses import replace

import pytest

from raftsim.scenario import Cluster
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.saved_format import as_run_by
from raftsim.scenario.language.yaml_output import read, write
from raftsim.scenario.record_replay import replay, run_traced
from raftsim.scenario.runner import run_simulated

HEADERS = [
    "Fails the 'expectation' check: expect {leader: one} does not hold.",
    "To replay: raftsim run saved.yaml -seed=1",
    "Recorded from manual actions. To replay them: raftsim run FILE",
    "The incident at 2025-01-01 10:00:00, on three servers.",
]


def scenario(step, head=""):
    return f"name: a\n{head}cluster: {{nodes: 5}}\nsteps: [{{until: {{converged: true}}}}, {{{step}}}, {{run: 2s}}]\n"


def output_of(text):
    lines = []
    run_simulated(parse(text, "saved.yaml"), 1, lambda line: lines.append(line.text))
    return lines


@pytest.mark.parametrize("header", HEADERS)
@pytest.mark.parametrize(
    ("value", "old", "new"),
    [
        ("[n1, n2]", "n1 | n2 | n3 | n4 | n5", "n1 n2 | n3 n4 n5"),
        ("[[n3, n4], [n5]]", "n3 n4 | n5 | n1 | n2", "n3 n4 | n5 | n1 n2"),
    ],
)
def test_saved_partition_keeps_its_groups(header, value, old, new):
    text = scenario(f"partition: {value}")
    saved_earlier = f"# {header}\n{text}"
    assert f"partition {old}" in output_of(saved_earlier)
    assert f"partition {old}" in output_of(write(read(saved_earlier), [header]))  # as when it's shrunk again
    assert f"partition {new}" in output_of(write(read(text), [header]))


@pytest.mark.parametrize("repair", ["heal: all", "calm: true"])
def test_saved_repair_does_not_end_a_clog(repair):
    text = scenario(f"link: {{from: all, to: all, clog: 1m}}}}, {{run: 3s}}, {{{repair}}}, {{run: 1s")
    elections = [sum(" LEADER " in line for line in output_of(each)) for each in (f"# {HEADERS[0]}\n{text}", text)]
    assert elections == [1, 2]


def test_saved_program_keeps_its_groups_under_any_header(tmp_path):
    saved_by_0_6 = "# Tuesday's outage\nname: program\ncluster: {nodes: 5}\nsteps:\n  - partition: [n1, n2]\n"
    assert "partition n1 | n2 | n3 | n4 | n5" in output_of(saved_by_0_6)

    cluster = Cluster.simulated(nodes=5)
    cluster.partition(["n1", "n2"])
    cluster.save_scenario(tmp_path / "saved.yaml")
    _, name, rest = (tmp_path / "saved.yaml").read_text().partition("name:")
    assert "partition n1 n2 | n3 n4 n5" in output_of(f"# Tuesday's outage\n{name}{rest}")


def test_saved_counterexample_does_not_restart_a_running_server():
    text = scenario("restart: leader", "violates: election safety\n")
    elections = [sum(" LEADER " in line for line in output_of(each)) for each in (f"# {HEADERS[0]}\n{text}", text)]
    assert elections == [1, 2]


PLAN_FAILURE = """\
name: mine-not-safe
about: "IMPOSSIBLE: step 1 (remove n2) fails"
cluster: {product: nomad, leader: n1}
steps:
  - until: {leader: one}
    within: 20x
  - remove: n2
    retry: 10s
  - until: {leader: one}
    within: 20x
"""


def test_failure_that_plan_saved_still_fails():
    report = run_simulated(parse(PLAN_FAILURE, "mine-not-safe.yaml"), 0, lambda _: None)
    assert "the leader re-adds a running server" in report.problem


@pytest.mark.parametrize(("version", "is_old"), [("0.7.0.dev1", True), ("0.7.0.dev10", False), ("0.7.0", False)])
def test_trace_keeps_the_safeguards_of_its_version(version, is_old):
    text = "name: a\ncluster: {product: nomad}\nsteps: [{run: 1s}]\n"
    cluster = parse(as_run_by(version, text), "a.yaml").cluster
    assert (cluster.safeguards, cluster.raft_protocol) == ((True, 2) if is_old else (False, 3))


@pytest.mark.parametrize("version", ["0.6.0", "0.7.0.dev1"])
def test_old_trace_replays_its_partition(version, tmp_path, monkeypatch):
    written = scenario("partition: [n1, n2]")
    as_it_ran = parse(scenario("partition: [[n1], [n2], [n3], [n4], [n5]]"), "a.yaml")
    monkeypatch.setattr("raftsim.scenario.record_replay.__version__", version)
    path = str(tmp_path / "trace.jsonl")
    run_traced(replace(as_it_ran, text=written), 1, lambda _: None, path)
    _, _, difference = replay(path)
    assert difference is None
