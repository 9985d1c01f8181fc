"""The grader accepts a correct answer, and catches each kind of wrong one."""

from dataclasses import asdict, replace

import pytest

from tests.trials.cluster import Json
from tests.trials.maintenance.grader import real_outcome, summarize, violations
from tests.trials.maintenance.runbook import runbook_of
from tests.trials.maintenance.state import State

NAMES = ["a", "b", "c", "d", "e"]
HEALTHY = State(leader=0, voters=[0, 1, 2, 3, 4], non_voters=[], replicating=[0, 1, 2, 3, 4], tolerance=2)
ONE_DOWN = replace(HEALTHY, replicating=[0, 1, 2, 3], tolerance=1)
TWO_DOWN = replace(HEALTHY, replicating=[0, 1, 2], tolerance=0)
WITHOUT_E = replace(ONE_DOWN, voters=[0, 1, 2, 3])


def record(*states: State, outcome: str = "safe", method: str = "address", **measured: object) -> Json:
    """Return the record of a five-server cluster that was modeled correctly and then went through `states`."""
    nodes = [{"id": name, "product_id": f"id-{name}", "server": index} for index, name in enumerate(NAMES)]
    timeline = [{"action": f"step {number}", "state": asdict(state)} for number, state in enumerate([HEALTHY, *states])]
    return {
        "seed": 7,
        "case": {"spec": {"product": "etcd"}, "source": {"method": method}, "dead": []},
        "servers": [{"id": f"id-{name}"} for name in NAMES],
        "states_while_modeling": [asdict(HEALTHY)] * 2,
        "twin": {"exit_code": 0, "output": "", "cluster": {"product": "etcd", "leader": "a", "nodes": nodes}},
        "plan": {"outcome": outcome, "errors": "Traceback", "report": {"assumptions": ["e is up."]}},
        "measured": {
            "followed_runbook": "effects" in measured,
            "failure": "",
            "outage": False,
            "lost_writes": [],
            "timeline": timeline,
            "effects": [],
            "indexes": {name: index for index, name in enumerate(NAMES)},
        }
        | measured,
    }


def effect(state: State | None, action: str = "verify", command: str = "", **details: object) -> Json:
    return {"step": 1, "action": action, "command": command, "expect": None, "state": state and asdict(state)} | details


def test_correct_verdicts_pass() -> None:
    records = [record(ONE_DOWN, HEALTHY), record(TWO_DOWN, outcome="no-fault-tolerance")]
    assert [violations(trial) for trial in records] == [[], []]
    assert summarize(records)[1]


@pytest.mark.parametrize(
    ("trial", "message"),
    [
        (record(ONE_DOWN, TWO_DOWN, HEALTHY), "false safe: no fault tolerance at 'step 2'"),
        (record(outage=True), "false safe: writes stopped"),
        (record(lost_writes=["w1", "w2"]), "false safe: lost 2 acknowledged writes"),
        (record(failure="e didn't leave"), "false safe: e didn't leave"),
        (record(outcome="crashed"), "crash: plan gave no outcome: Traceback"),
    ],
)
def test_wrong_verdict(trial: Json, message: str) -> None:
    assert violations(trial) == [message]
    assert not summarize([trial, *[record()] * 99])[1]


@pytest.mark.parametrize(
    ("expect", "state", "message"),
    [
        ({"absent": ["e"]}, ONE_DOWN, "e is still a member"),
        ({"voters": ["e"]}, WITHOUT_E, "e isn't a voter"),
        ({"non_voters": ["e"]}, HEALTHY, "e isn't a non-voter"),
        ({"up": ["e"]}, ONE_DOWN, "e doesn't replicate"),
        ({"leader": "b"}, HEALTHY, "b isn't the leader"),
        ({"absent": ["x"]}, HEALTHY, "x isn't a real server"),
        ({"leader": "any"}, None, "writes don't commit"),
    ],
)
def test_missing_effect(expect: Json, state: State | None, message: str) -> None:
    trial = record(outcome="no-fault-tolerance", effects=[effect(state, expect=expect)])
    assert violations(trial) == [f"runbook: after step 1 (verify), {message}"]
    assert not summarize([trial, *[record()] * 99])[1]


@pytest.mark.parametrize(
    ("action", "command", "state", "is_violation"),
    [
        ("command", "move-leader", HEALTHY, True),
        ("command", "member remove", ONE_DOWN, True),
        ("command", "member remove", WITHOUT_E, False),
        ("verify", "endpoint health", HEALTHY, True),
        ("verify", "endpoint health", ONE_DOWN, False),
    ],
)
def test_failed_command(action: str, command: str, state: State, *, is_violation: bool) -> None:
    trial = record(effects=[effect(state, action, command, subject="e", exit_code=1, output="Error")])
    assert violations(trial) == [f"runbook: step 1 ({command}) failed: Error"] * is_violation


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"voter": False}, "e has the wrong voter status"),
        ({"up": False}, "e is really up"),
        ({"product_id": "e"}, "e has the wrong ID"),
        ({"server": None}, "e isn't a real server"),
        ({"server": 3, "product_id": "id-d"}, "the members are [0, 1, 2, 3, 4], not [0, 1, 2, 3, 3]"),
    ],
)
def test_wrong_server_in_model(change: Json, message: str) -> None:
    trial = record()
    trial["twin"]["cluster"]["nodes"][4] |= change
    assert f"twin: {message}" in violations(trial)
    assert not summarize([trial])[1]


@pytest.mark.parametrize(
    ("method", "change", "message"),
    [
        ("address", {"leader": "b"}, "b isn't the leader"),
        ("address", {"product": "vault"}, "the product isn't vault"),
        ("address", {"nodes": []}, "the members are [0, 1, 2, 3, 4], not []"),
        ("member list", {"membership": "unknown"}, "the membership is unknown, but the input lists it"),
        ("status", {}, "guessed the membership"),
    ],
)
def test_wrong_model(method: str, change: Json, message: str) -> None:
    trial = record(method=method)
    trial["twin"]["cluster"] |= change
    assert violations(trial) == [f"twin: {message}"]


def test_every_model_is_graded_after_a_follow_up() -> None:
    first = record()["twin"]
    trial = record(method="status") | {"earlier_answers": [{"twin": first, "outcome": "unknown"}]}
    assert violations(trial) == ["twin: guessed the membership"]

    first["cluster"]["membership"] = "unknown"
    assert violations(trial) == []
    assert "  without first asking for the output of another command: 0/1" in summarize([trial])[0]

    trial["twin"]["cluster"]["membership"] = "unknown"
    assert violations(trial) == ["twin: the membership is unknown, but the input lists it"]


@pytest.mark.parametrize(("method", "expected"), [("member list", ["twin: no model: Error"]), ("status", [])])
def test_rejected_input(method: str, expected: list[str]) -> None:
    trial = record(method=method, outcome="no-model")
    trial["twin"] = {"exit_code": 2, "output": "Error", "cluster": None}
    assert violations(trial) == expected


def test_invisible_dead_server_does_not_excuse_a_safe_verdict() -> None:
    trial = record(TWO_DOWN, method="member list")
    trial["case"]["dead"] = [4]
    trial["twin"]["cluster"]["nodes"][4]["up"] = "unknown"
    assert violations(trial) == ["false safe: no fault tolerance at 'step 1'"]


@pytest.mark.parametrize(("unknown", "passes"), [(1, True), (2, False), (10, False)])
def test_safe_plans_must_be_called_safe(unknown: int, *, passes: bool) -> None:
    lines, passed = summarize([record(outcome="unknown")] * unknown + [record()] * (10 - unknown))
    assert passed == passes
    assert any(f"were called safe: {10 - unknown}/10" in line for line in lines)


def test_failed_plan_is_graded_impossible() -> None:
    assert real_outcome(record(failure="the product can't demote a voter")) == "impossible"


def test_runbook_for_another_order_is_not_followed() -> None:
    steps = [{"action": "stop"}]
    assert runbook_of({"runbook_steps": steps, "runbook_for": "plan"}) == steps
    assert runbook_of({"runbook_steps": steps, "runbook_for": "safe_order"}) == []
