"""Run verdicts (pass, violated, invalid, and vacuous) and their reasons."""

from collections.abc import Mapping
from typing import NoReturn

import pytest

from raftsim.check.violation import Violation
from raftsim.scenario import runner
from raftsim.scenario.language.load import parse
from raftsim.scenario.language.simulated_only import only_simulated
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.model.target import InvariantBroken, TargetError, Ticket
from raftsim.scenario.model.variable_requests import ClientRequest, ReadVariable
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import DURABILITY, INVALID, PASS, UNREACHABLE, VACUOUS, VIOLATED
from raftsim.server.requests import OK, Outcome
from raftsim.server.status_types import ServerStatus
from tests.scenario.steps.test_fault_actions import HEAD, simulate


@pytest.mark.parametrize(
    ("steps", "verdict", "line", "reason"),
    [
        ("  - put: 3\n", PASS, 0, ""),
        ("  - isolate: leader\n  - run: 1s\n  - heal: all\n", PASS, 0, ""),
        # violated
        (
            "  - until: {leader: none}\n    within: 2s\n",
            VIOLATED,
            5,
            "until {leader: none} timed out after 2 s: leader is n",
        ),
        (
            "  - check: {term: '> 90'}\n",
            VIOLATED,
            5,
            "check {term: > 90} does not hold: term is 1, expected > 90. State: n1 ",
        ),
        ("  - put: 3\nexpect: {leader: none}\n", VIOLATED, 6, "expect {leader: none} does not hold"),
        (
            "  - put: 3\n    wait: false\n  - run: 2s\n    throughout: [{leader: one}, {committed: unchanged}]\n",
            VIOLATED,
            7,
            "throughout {committed: unchanged} no longer holds",
        ),
        ("  - put: 3\n    acked: '< 3'\n", VIOLATED, 5, "put 3: 3 writes: 3 acknowledged, but acked must be < 3"),
        (
            "  - crash: {others: first}\n  - put: 3\n    via: first\n    within: 100ms\n",
            VIOLATED,
            6,
            "put 3: 3 writes: 1 unknown, 2 not sent (timed out)",
        ),
        (
            "  - crash: follower:1\n    as: dead\n  - remove: dead\n  - remove: dead\n",
            VIOLATED,
            8,
            "was rejected: 500 id ",
        ),
        (
            "  - crash: {others: first}\n  - remove: n1\n    via: first\n    within: 50ms\n",
            VIOLATED,
            6,
            "didn't complete within 0.05 s",
        ),
        # invalid
        ("  - crash: follower:3\n", INVALID, 5, "'follower:3' doesn't match any server. State: n1"),
        ("  - crash: n1\n  - resume: n1\n", INVALID, 6, "'n1' doesn't match any server that is up"),
        (
            "  - crash: all\n  - isolate: any\n",
            INVALID,
            6,
            (
                "'any' doesn't match any server. Quorum is lost because 3 of 3 voters are down. "
                "Add 'restart: all' first. State: n1 down; n2 down; n3 down"
            ),
        ),
        (
            "  - crash: all\n  - run: 1s\n    throughout: {term: unchanged}\n",
            INVALID,
            6,
            "no initial value",
        ),
        ("  - check: {acked: present}\n", INVALID, 5, "no write was acknowledged"),
        # vacuous
        ("  - crash: n2\n  - crash: n2\n", VACUOUS, 0, "crash n2: n2 is not running"),
        ("  - isolate: leader\n", VACUOUS, 0, "isolate n"),
        ("  - isolate: leader\n  - heal: all\n  - run: 1s\n", VACUOUS, 0, ": no messages were dropped"),
        ("  - heal: all\n", VACUOUS, 0, "heal all: no server was isolated"),
        # `violated` has priority
        ("  - heal: all\n  - check: {leader: none}\n", VIOLATED, 6, "check {leader: none} does not hold"),
    ],
)
def test_verdicts(steps: str, verdict: str, line: int, reason: str) -> None:
    report = simulate(steps)
    assert (report.verdict, report.line) == (verdict, line)
    assert reason in report.reason


def test_background_writes_with_unknown_outcomes_are_verified() -> None:
    report = simulate(
        "  - put: {count: 40, clients: 4, keys: 8}\n    wait: false\n  - until: {committed: '>= 10'}\n"
        "  - crash: leader\n    as: old\n  - until: {leader: one, not: [old]}\n  - check: {acked: present}\n"
    )
    assert report.verdict == PASS
    assert report.writes.total() == 40
    assert 0 < report.writes["unknown"] < report.writes[OK]


class LossyTarget(SimTarget):
    """A cluster that has lost one variable."""

    def submit(self, name: str, ask: ClientRequest) -> Ticket:
        if isinstance(ask, ReadVariable) and ask.path.endswith("key-1"):
            return Done()
        return super().submit(name, ask)


class Done:
    outcome = Outcome(OK, {"variable": None})


def test_lost_acknowledged_write_is_a_violation() -> None:
    scenario = parse(HEAD + "  - put: 3\n  - check: {acked: present}\n", "x.yaml")
    report = runner.run(scenario, LossyTarget(scenario, 1), 1, lambda _: None)
    assert report.verdict == VIOLATED
    assert "scenario/put-1/key-1 = 1-1 was lost" in report.reason
    assert report.failed_check == DURABILITY


class CachingTarget(SimTarget):
    """A cluster that reuses its statuses until it's told to discard them or time passes, as live clusters do."""

    cached: Mapping[str, ServerStatus | None] | None = None
    cached_at = 0.0

    def statuses(self) -> Mapping[str, ServerStatus | None]:
        if self.cached is None or self.cached_at != self.now():
            self.cached, self.cached_at = dict(super().statuses()), self.now()
        return self.cached

    def discard_statuses(self) -> None:
        self.cached = None


@pytest.mark.parametrize("ending", ["  - check: {leader: none}\n", "expect: [{leader: none}]\n"])
def test_conditions_never_use_stale_statuses(ending: str) -> None:
    scenario = parse(HEAD + "  - crash: leader\n" + ending, "x.yaml")
    report = runner.run(scenario, CachingTarget(scenario, 1), 1, lambda _: None)
    assert report.expectations >= 1
    assert report.verdict != VIOLATED, report.reason


class Broken(SimTarget):
    """A cluster whose checkers report a violation as soon as there is a leader."""

    def statuses(self) -> Mapping[str, ServerStatus | None]:
        if self.now() > 2:
            raise InvariantBroken(Violation("election safety", 2.0, "n1", "two leaders in term 1", 7))
        return super().statuses()


def test_invariant_violation_fails_the_run() -> None:
    scenario = parse(HEAD + "  - run: 5s\n", "x.yaml")
    report = runner.run(scenario, Broken(scenario, 1), 1, lambda _: None)
    assert (report.verdict, report.line, report.failed_check) == (VIOLATED, 5, "election safety")
    assert report.reason == "invariant election safety, at 2.000000 s: two leaders in term 1"
    assert (report.detail, report.state) == ("at 2.000000 s: two leaders in term 1", "")
    assert report.violation is not None
    assert report.violation.shown == 7
    assert [line for line, _ in report.step_starts] == [3, 5]


def test_report_separates_the_problem_from_the_cluster_state() -> None:
    report = run_simulated(parse(HEAD + "  - check: {leader: none}\n", "x.yaml"), 1, lambda _: None)
    assert report.violation is None
    assert report.detail == report.problem
    assert "n1" in report.state
    assert report.state not in report.problem
    assert report.reason.startswith(report.problem)
    assert report.reason.endswith(report.state)


def test_startup_failure_is_reported_as_unreachable(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuses(*_: object) -> NoReturn:
        raise TargetError("n1 did not start: no space left on device")

    monkeypatch.setattr("raftsim.scenario.live_runner.live_target", refuses)
    report = run_live(parse(HEAD, "x.yaml"), 1, 1.0, lambda _: None)
    assert (report.verdict, report.reason) == (UNREACHABLE, "n1 did not start: no space left on device")


def test_output_shows_the_selected_servers() -> None:
    lines: list[Line] = []
    text = HEAD + "  - isolate: leader\n    as: old\n  - until: {leader: one, not: [old]}\n    as: new\n  - heal: all\n"
    report = run_simulated(parse(text, "x.yaml"), 7, lines.append)
    output = [line.text for line in lines]
    (old,) = {text.split()[0] for text in output if text.endswith("LEADER term 1")}
    (new,) = {text.split()[0] for text in output if text.endswith("LEADER term 2")}
    assert old != new
    assert f"isolate leader = {old} (as old)" in output
    assert f"until {{leader: one, not: [old]}}  ok: {new} (as new)" in output
    assert f"heal all = {old}" in output
    assert [line.time_s for line in lines] == sorted(line.time_s for line in lines)
    assert report.elections == 2
    assert [(line.verb, line.servers) for line in lines if line.servers] == [("isolate", (old,)), ("heal", (old,))]
    assert [line.role for line in lines].count("leader") == 2


def test_simulator_only_settings_are_detected() -> None:
    text = "name: x\nsettings: {stickiness: false}\nnetwork: {loss: 1%}\ndisks: {save: [1s, 2s]}\nsteps: [{run: 1s}]\n"
    assert only_simulated(parse(text, "x")) == []
    assert only_simulated(parse(f"{text}needs: virtual_time", "x")) == ["needs: virtual_time"]


REPRODUCER = "name: x\nviolates: something\nsteps:\n  - until: {leader: one}\n    as: first\n"


def test_reproducer_passes_when_its_steps_do_not_apply() -> None:
    """Neither an empty hold nor a selector without a match makes the run vacuous or invalid."""
    lines: list[Line] = []
    steps = "  - hold: {kind: install}\n    as: some\n  - deliver: some\n    count: 1\n  - crash: follower:3\n"
    report = run_simulated(parse(REPRODUCER + steps, "x.yaml"), 7, lines.append)
    assert (report.verdict, report.reason) == (PASS, "")
    assert [line.text for line in lines if line.text.startswith("skipped: 'follower:3' doesn't match any server")]
    assert simulate(steps).verdict == INVALID


def test_reproducer_reports_unrelated_failures() -> None:
    report = run_simulated(parse(REPRODUCER + "  - check: {term: '> 90'}\n", "x.yaml"), 7, lambda _: None)
    assert report.verdict == VIOLATED


def test_autopilot_promotes_a_returning_voter_but_not_a_permanent_non_voter() -> None:
    scenario = """
name: returning-voter
cluster: {product: consul, nodes: [{id: a}, {id: b}, {id: c}, {id: d}, {id: e}, {id: reader, voter: false}]}
steps:
  - until: {leader: one}
  - stop: b
  - until: {voters: 4}
    within: 60s
  - start: b
  - until: {voters: 5}
    within: 60s
  - run: 30s
  - check: {voters: 5}
"""
    report = run_simulated(parse(scenario, "returning-voter"), 1, lambda _: None)
    assert (report.verdict, report.reason) == ("pass", "")
