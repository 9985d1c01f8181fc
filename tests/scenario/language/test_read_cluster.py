"""The keys of `cluster` that describe a real cluster."""

import pytest

from raftsim.scenario.language.load import parse
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import PASS

UUID = "aaaaaaaa-0000-4000-8000-aaaaaaaaaaaa"
MODEL = f"""\
name: mine
cluster:
  membership: unknown
  alarms: [NOSPACE]
  raft_protocol: 3
  nodes:
    - {{id: a, product_id: "0012", product_name: A.example.com, voter: unknown}}
    - {{id: b, raft_id: {UUID}, up: unknown}}
    - {{id: c, sealed: true}}
steps:
  - until: {{leader: one}}
"""


def test_model_keys_are_parsed() -> None:
    cluster = parse(MODEL, "").cluster
    assert (cluster.membership_known, cluster.alarms) == (False, ("NOSPACE",))
    assert [cluster.real_id(name) for name in cluster.names] == ["0012", UUID, ""]
    assert cluster.product_names == {"a": "A.example.com"}
    assert (cluster.assumed_voters, cluster.non_voters, cluster.assumed_up) == (("a",), (), ("b",))
    assert cluster.sealed == cluster.down == ("c",)


def test_run_reports_ignored_model_keys() -> None:
    lines: list[Line] = []
    assert run_simulated(parse(MODEL, ""), 1, lines.append).verdict == PASS
    notes = [line.text for line in lines if line.text.startswith("note: ")]
    for note, subject in zip(notes, ("membership", "NOSPACE", "down: c", "voters: a", "up: b"), strict=True):
        assert subject in note


@pytest.mark.parametrize(
    ("cluster", "message"),
    [
        ("{membership: maybe}", "unknown value 'maybe'"),
        ("{alarms: [no space]}", "expected an alarm such as NOSPACE"),
        ("{nodes: [{id: a, product_id: 12}]}", "Put it in quotes"),
        ("{nodes: [{id: a, product_name: ''}]}", "expected 1 to 512 characters"),
        ("{nodes: [{id: a, product_id: x}, {id: b, product_id: x}]}", "'x' is used by more than one server"),
        ("{leader: a, nodes: [{id: a, sealed: true}]}", "the leader must be a voter and must be up"),
    ],
)
def test_invalid_model_keys(cluster: str, message: str) -> None:
    with pytest.raises(BadScenario, match=message):
        parse(f"name: mine\ncluster: {cluster}\nsteps:\n  - run: 1s\n", "")
