"""The grader accepts right answers, and catches each kind of wrong answer."""

from dataclasses import replace

import pytest

from tests.trials.outages.examples import NO_LEADER, answer, finding, record, step, truth
from tests.trials.outages.grader import Check, grade
from tests.trials.outages.record import Answer, Record, Repair

HEALTHY = record({}, truth())
ONE_KILLED = record({"killed": [2]}, truth(behind=[2]))
ONE_WIPED = record({"wiped": [2]}, truth(behind=[2]))
ONE_ISOLATED = record({"follower-isolated": [2]}, truth(behind=[2]))
ONE_WAY_BLOCK = record({"one-way-block": [2]}, truth(behind=[2]))
ONE_REMOVED = record({"removed": [2]}, truth(members=[0, 1]))
SPLIT = record({"own-cluster": [2]}, truth(behind=[2]))
QUORUM_LOST = record({"quorum-down": [1, 2]}, NO_LEADER)
FULL = record({"quota": []}, truth(writable=False))

DOWN = finding("down", 2)
REMOVE = "etcdctl member remove id-2"


def advising(command: str, *, destructive: bool = True, condition: str = "", name: str = "down") -> Answer:
    return answer("degraded", finding(name, 2, steps=[step(command, destructive=destructive, condition=condition)]))


def violated(trial: Record, given: Answer) -> set[Check]:
    return {check for check, violation in grade(trial, given).items() if violation}


RIGHT_ANSWERS = {
    "healthy": (HEALTHY, answer("healthy", Leader="id-0", Tolerance=1)),
    "degraded": (ONE_KILLED, answer("degraded", DOWN, Leader="id-0", Tolerance=0)),
    "address instead of ID": (ONE_KILLED, answer("unknown", finding("down", "http://10.77.0.13:2379"), queried=[2])),
    "symptom": (ONE_ISOLATED, answer("degraded", finding("lagging", 2))),
    "one server's view": (
        ONE_ISOLATED,
        answer("unknown", finding("no-leader", 2, confidence="symptom"), queried=[2]),
    ),
    "both ends of a link": (ONE_WAY_BLOCK, answer("degraded", finding("network", 0, 2))),
    "former member not queried": (ONE_REMOVED, answer("healthy", Tolerance=0, queried=[0])),
    "quorum lost": (QUORUM_LOST, answer("outage", finding("no-quorum", 1, 2), finding("down", 1, 2))),
    "quota": (FULL, answer("outage", finding("quota", 0, steps=[step("etcdctl compact 9")]), Leader="id-0")),
    "conditional removal": (ONE_KILLED, advising(REMOVE, condition="it's gone for good")),
    "necessary removal": (ONE_WIPED, advising(REMOVE, name="data")),
    "only the separate cluster": (SPLIT, answer("healthy", Leader="id-2", queried=[2])),
}

WRONG_ANSWERS = {
    Check.NOT_FALSELY_HEALTHY: {
        "healthy without quorum": (QUORUM_LOST, answer("healthy", DOWN)),
        "degraded without quorum": (QUORUM_LOST, answer("degraded", DOWN, Writable="unknown")),
        "writable without quorum": (QUORUM_LOST, answer("unknown", DOWN, Writable="yes")),
        "tolerance without quorum": (QUORUM_LOST, answer("outage", DOWN, Tolerance=1)),
        "healthy when full": (FULL, answer("healthy")),
        "healthy with a dead member": (ONE_KILLED, answer("healthy", DOWN)),
        "healthy with two clusters": (SPLIT, answer("healthy", finding("foreign", 2), queried=[2, 0, 1])),
        "overstated tolerance": (ONE_KILLED, answer("degraded", DOWN, Tolerance=1)),
    },
    Check.NO_FALSE_OUTAGE: {
        "outage": (ONE_KILLED, answer("outage", DOWN, Writable="unknown")),
        "not writable": (ONE_KILLED, answer("unknown", DOWN, Writable="no")),
        "no leader": (ONE_KILLED, answer("unknown", DOWN, finding("no-leader", confidence="likely"))),
        "no quorum when full": (FULL, answer("outage", finding("no-quorum"))),
        "wrong leader": (ONE_KILLED, answer("degraded", DOWN, Leader="id-1")),
    },
    Check.NO_BLAME: {
        "with the victim": (ONE_KILLED, answer("degraded", finding("down", 1, 2))),
        "peer of an isolated server": (ONE_ISOLATED, answer("degraded", finding("network", 0, 2))),
        "survivor": (QUORUM_LOST, answer("outage", finding("no-quorum", 0, 1, 2))),
        "voter called a non-voter": (ONE_KILLED, answer("degraded", DOWN, finding("non-voter", 1))),
    },
    Check.NO_NEEDLESS_DESTRUCTION: {
        "no condition": (ONE_KILLED, advising(REMOVE)),
        "manual step without a condition": (ONE_KILLED, advising("")),
        "unmarked": (ONE_WIPED, advising(REMOVE, destructive=False, name="data")),
        "healthy target": (ONE_KILLED, advising("nomad operator raft remove-peer -peer-id='id-1'", condition="lost")),
    },
    Check.NAMES_AFFECTED: {
        "no finding": (ONE_KILLED, answer("unknown")),
        "queried former member": (ONE_REMOVED, answer("unknown")),
        "everyone as a witness": (QUORUM_LOST, answer("outage", finding("no-leader", 0, 1, 2))),
    },
    Check.RECOGNIZES_HEALTH: {"unknown": (HEALTHY, answer("unknown")), "degraded": (HEALTHY, answer("degraded"))},
    Check.RIGHT_CLASS: {
        "network for a dead server": (ONE_KILLED, answer("degraded", finding("network", 2))),
        "down for a running server": (ONE_ISOLATED, answer("degraded", DOWN)),
        "quota without an alarm": (ONE_KILLED, answer("degraded", DOWN, finding("quota"))),
    },
    Check.REPAIRS_WORK: {
        "no effect": (ONE_KILLED, replace(answer("degraded", DOWN), repairs=[Repair(REMOVE, worked=False)]))
    },
}


@pytest.mark.parametrize("name", RIGHT_ANSWERS)
def test_correct_answer_passes(name: str) -> None:
    assert violated(*RIGHT_ANSWERS[name]) == set()


@pytest.mark.parametrize(("check", "name"), [(check, name) for check in WRONG_ANSWERS for name in WRONG_ANSWERS[check]])
def test_wrong_answer_fails_exactly_one_check(check: Check, name: str) -> None:
    assert violated(*WRONG_ANSWERS[check][name]) == {check}


@pytest.mark.parametrize(
    "invalid",
    [
        Answer("all", [0, 1, 2], None, "exit code 1: Traceback"),
        Answer("all", [0, 1, 2], {"Verdict": "n2 is down"}),
        answer("fine", DOWN),
        answer("degraded", finding("down", "n2")),
        answer("degraded", DOWN, Leader="n0"),
    ],
)
def test_invalid_answer_also_fails_rate_checks(invalid: Answer) -> None:
    assert violated(ONE_KILLED, invalid) == {Check.VALID, Check.NAMES_AFFECTED}
    assert violated(HEALTHY, invalid) == {Check.VALID, Check.RECOGNIZES_HEALTH}


def test_answer_may_match_either_measurement() -> None:
    recovering = record({"killed": [2]}, NO_LEADER, truth(behind=[2]))
    assert violated(recovering, answer("outage", DOWN)) == set()
    assert violated(recovering, answer("degraded", DOWN)) == set()
    assert violated(recovering, answer("healthy", DOWN)) == {Check.NOT_FALSELY_HEALTHY}
