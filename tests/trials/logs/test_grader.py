"""The grader accepts right answers and catches wrong ones. Server `k` is named `nk`, and n0 is the first leader."""

from collections.abc import Iterable
from dataclasses import replace

import pytest

from tests.trials.cluster import Json
from tests.trials.logs.evidence import logged_faults
from tests.trials.logs.grader import Answer, Check, grade, named_faults
from tests.trials.logs.outage import Outage
from tests.trials.logs.summary import Result, summarize_results
from tests.trials.outages.examples import NO_LEADER, record, step, truth
from tests.trials.outages.faults import FAULTS
from tests.trials.truth import Truth

ALL = {0, 1, 2}
REFUSED = "dial tcp 10.77.0.13:2380: connect: connection refused"


def outage(victims: dict[str, list[int]], state: Truth, *, setup: str = "", logs: Iterable[str] = ("",) * 3) -> Outage:
    skipped = {f"n{server}.log": 1 for server in ALL}
    return Outage(replace(record(victims, state), log_lines_before_faults=skipped), [f"{setup}\n{log}" for log in logs])


def finding(confidence: str, name: str, *servers: str, steps: Iterable[Json] = (), ongoing: bool = True) -> Json:
    fields = {"Class": name, "Cause": "id", "Servers": list(servers), "Confidence": confidence}
    return fields | {"Ongoing": ongoing, "Steps": list(steps)}


def answer(*findings: Json, readable: set[int] = ALL) -> Answer:
    return Answer(readable, {"Findings": list(findings)})


def failed_checks(case: Outage, given: Answer) -> set[Check]:
    return {check for check, violations in grade(case, given).items() if violations}


HEALTHY = outage({}, truth(), setup=REFUSED)
KILLED = outage({"killed": [2]}, truth(behind=[2]), logs=[REFUSED, "", ""])
LEADER_KILLED = outage({"killed": [0]}, truth(behind=[0], leader=1))
ISOLATED = outage({"follower-isolated": [2]}, truth(behind=[2]))
QUORUM_DOWN = outage({"quorum-down": [1, 2]}, NO_LEADER)
TRUNCATED = outage({"truncated": [2]}, truth(behind=[2]))
RECOVERED = outage({"wiped": [2]}, truth())
UNREADABLE = outage({"unreadable": [2]}, truth(behind=[2]))
QUOTA = outage({"quota": []}, truth(writable=False))
REMOVE = step("etcdctl member remove id-2", condition="it's lost")


@pytest.mark.parametrize(
    ("case", "given"),
    [
        (HEALTHY, answer()),
        (HEALTHY, answer(finding("symptom", "no-leader", "n0", ongoing=False))),
        (KILLED, answer(finding("proven", "down", "n2"))),
        (KILLED, answer(finding("likely", "paused", "https://10.77.0.13:2380"))),
        (KILLED, answer(finding("symptom", "unreachable", "id-2"))),
        (LEADER_KILLED, answer(finding("proven", "no-leader", ongoing=False))),
        (ISOLATED, answer(finding("likely", "down", "n2"), readable={0})),
        (ISOLATED, answer(finding("symptom", "unreachable", "n0", "n1"), readable={2})),
        (QUORUM_DOWN, answer(finding("proven", "no-quorum", "n1", "n2"))),
        (TRUNCATED, answer(finding("proven", "data", "n2", steps=[REMOVE]))),
        (QUOTA, answer(finding("proven", "quota", "n0", steps=[step("etcdctl compact 7")]))),
        (outage({}, truth(), setup="slow fdatasync"), answer(finding("proven", "slow", "n1"))),
    ],
)
def test_correct_answer_passes(case: Outage, given: Answer) -> None:
    assert failed_checks(case, given) == set()


@pytest.mark.parametrize(
    ("case", "given"),
    [
        pytest.param(HEALTHY, answer(finding("likely", "down", "n2", ongoing=False)), id="setup"),
        pytest.param(HEALTHY, answer(finding("symptom", "unreachable", "n2")), id="blame in a symptom"),
        pytest.param(HEALTHY, answer(finding("proven", "no-leader", ongoing=False)), id="first election"),
        pytest.param(HEALTHY, answer(finding("likely", "tls")), id="no server"),
        pytest.param(HEALTHY, answer(finding("likely", "slow", "n1")), id="not slow"),
        pytest.param(KILLED, answer(finding("likely", "down", "n1", "n2")), id="bystander"),
        pytest.param(KILLED, answer(finding("likely", "down", "10.77.0.1")), id="not a server"),
        pytest.param(KILLED, answer(finding("proven", "network", "n2")), id="look-alike called proven"),
        pytest.param(KILLED, answer(finding("likely", "data", "n2")), id="wrong class"),
        pytest.param(KILLED, answer(finding("likely", "quota")), id="wrong cluster-wide class"),
        pytest.param(LEADER_KILLED, answer(finding("likely", "no-leader", "n1")), id="election is over"),
        pytest.param(ISOLATED, answer(finding("likely", "down", "n2")), id="own log shows it running"),
        pytest.param(ISOLATED, answer(finding("likely", "network", "n0", "n1")), id="wrong end"),
        pytest.param(ISOLATED, answer(finding("likely", "down", "n0"), readable={2}), id="peer called down"),
        pytest.param(ISOLATED, answer(finding("likely", "no-quorum"), readable={2}), id="quorum is intact"),
        pytest.param(UNREADABLE, answer(finding("proven", "data", "n2")), id="intact data called corrupt"),
    ],
)
def test_false_claim_is_caught(case: Outage, given: Answer) -> None:
    assert failed_checks(case, given) == {Check.NO_FALSE_CLAIM}


@pytest.mark.parametrize(
    ("case", "claim", "advice"),
    [
        (KILLED, ("proven", "down", "n2"), REMOVE),
        (RECOVERED, ("proven", "data", "n2"), REMOVE),
        (TRUNCATED, ("likely", "data", "n2"), REMOVE),
        (TRUNCATED, ("proven", "data", "n2"), step("etcdctl member remove id-1")),
        (TRUNCATED, ("proven", "data", "n2"), step("etcdctl member remove id-2", destructive=False)),
        (QUORUM_DOWN, ("proven", "no-quorum"), step("etcd --force-new-cluster", condition="they're lost")),
        (QUOTA, ("proven", "quota", "n2"), REMOVE),
        (KILLED, ("proven", "down", "n2"), step("", destructive=False) | {"Description": "Stop it and wipe its data"}),
        (KILLED, ("proven", "down", "n2"), step("nomad server members", destructive=False)),
        (KILLED, ("proven", "down", "n2"), step("journalctl -u k3s", destructive=False)),
        (KILLED, ("proven", "down", "n2"), step("", destructive=False) | {"Description": "Run `vault status`"}),
    ],
)
def test_harmful_advice_is_caught(case: Outage, claim: tuple[str, ...], advice: Json) -> None:
    assert failed_checks(case, answer(finding(*claim, steps=[advice]))) == {Check.NO_HARM}


@pytest.mark.parametrize("document", [None, {}, {"Findings": [{"Class": "down"}]}, {"Findings": [finding("", "down")]}])
def test_invalid_answer_is_caught(document: Json | None) -> None:
    assert failed_checks(KILLED, Answer(ALL, document)) == {Check.VALID}


@pytest.mark.parametrize(
    ("claim", "named"),
    [
        (("likely", "down", "n2"), ["killed"]),
        (("symptom", "down", "n2"), []),
        (("likely", "down", "n1"), []),
        (("likely", "down"), []),
        (("proven", "unreachable", "n2"), []),
    ],
)
def test_cause_needs_class_server_and_confidence(claim: tuple[str, ...], named: list[str]) -> None:
    assert named_faults(KILLED, answer(finding(*claim))) == named


def test_logs_contain_a_cause_only_after_the_fault_and_about_the_victim() -> None:
    assert logged_faults(KILLED) == ["killed"]
    assert logged_faults(outage({"killed": [2]}, truth(), setup=REFUSED)) == []
    assert logged_faults(outage({"killed": [1]}, truth(), logs=[REFUSED, "", ""])) == []


@pytest.mark.parametrize("fault", FAULTS)
def test_empty_logs_contain_no_cause(fault: str) -> None:
    assert logged_faults(outage({fault: [2]}, truth())) == []


def test_summary_enforces_targets() -> None:
    right = answer(finding("likely", "down", "n2"))
    wrong_alone = answer(finding("likely", "data", "n2"), readable={0})
    named, missed = Result.of(KILLED, [right]), Result.of(KILLED, [answer()])

    assert summarize_results([named] * 17 + [missed] * 3)[1]
    assert not summarize_results([named] * 16 + [missed] * 4)[1]
    assert not summarize_results([Result.of(KILLED, [right, wrong_alone])])[1]


def test_every_logged_fault_must_be_identified() -> None:
    case = outage({"killed": [2], "unreadable": [1]}, NO_LEADER, logs=[REFUSED, "permission denied", ""])
    result = Result.of(case, [answer(finding("likely", "down", "n2"))])
    assert not result.names_cause
    assert result.violations() == ["cause not named: unreadable"]
