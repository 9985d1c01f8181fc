"""Client groups, and the conditions and final checks on their results."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from raftsim.check import UNKNOWN, CheckResult
from raftsim.cli.main import main
from raftsim.scenario.language.load import parse
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import INVALID, PASS, VACUOUS, VIOLATED, Report

CLIENTS = """\
name: x
cluster: {nodes: 5, heartbeat: 50ms, election: [150ms, 300ms]}
clients:
  - {name: near, count: 2, sticky: leader, mix: {put: 5, get: 5}, keys: 3, rate: 40/s}
  - {name: far, count: 3, keys: 3, rate: 60/s, retry: same_id}
steps:
  - until: {leader: one}
  - until: {client: far, acked: ">= 20"}
"""
CUT = "  - isolate: leader\n    as: old\n  - until: {leader: one, not: [old]}\n  - run: 3s\n"
HEALED = "  - heal: all\n  - until: {converged: true}\n"


def simulate(steps: str, head: str = CLIENTS) -> Report:
    return run_simulated(parse(head + steps, "x.yaml"), 7, lambda _: None)


def test_sticky_client_of_an_isolated_leader_gets_no_response() -> None:
    check = (
        "  - check:\n    - {client: near, acked: 0, since: isolate}\n    - {client: far, acked: '> 50', since: old}\n"
    )
    report = simulate(CUT + check + HEALED)
    assert report.verdict == PASS, report.reason
    assert report.history_result is not None
    assert report.history_result.operations > 100
    assert set(report.histories) == {"near", "far"}


def test_satisfied_final_checks_pass() -> None:
    checks = """\
expect:
  - {unavailable: {client: far, max: 2s}}
  - {unavailable: {client: near, max: 2s, since: heal}}
  - {elections: {max: 2}}
  - {elections: 0, since: heal}
  - {latency: {client: far, p50: 20ms}}
  - {exactly_once: true, linearizable: {since: heal}}
  - {acked: present}
  - {fresh_write: ok, fresh_read: ok, config_overlap: true}
  - {node: old, disturbs: none}
  - {operator: {get: /v1/status/leader}, body: '127.0.0.1'}
"""
    report = simulate(f"{CUT}{HEALED}{checks}")
    assert report.verdict == PASS, report.reason


@pytest.mark.parametrize(
    ("condition", "reason"),
    [
        ("{unavailable: {client: near, max: 2s}}", "does not hold"),
        ("{elections: {max: 1}}", "does not hold"),
        ("{latency: {client: far, max: 1ms}}", "does not hold"),
        ("{operator: {get: /v1/status/leader}, body: banana}", "expected the body to contain 'banana'"),
        ("{peers_json: consumed}", "no peers.json was written"),
    ],
)
def test_unsatisfied_final_check_fails(condition: str, reason: str) -> None:
    report = simulate(f"{CUT}{HEALED}expect: {condition}\n")
    assert report.verdict != PASS
    assert reason in report.reason


def test_clients_stop_and_restart() -> None:
    steps = "  - stop: {client: [near, far]}\n  - run: 2s\n  - check: {client: far, acked: 0, since: run}\n"
    again = "  - start: {client: far}\n  - until: {client: far, acked: '> 5', since: start}\n"
    report = simulate(f"{steps}{again}expect: {{unavailable: {{client: far, max: 1s}}, acked: present}}\n")
    assert report.verdict == PASS, report.reason


def test_always_is_checked_during_the_whole_run() -> None:
    report = simulate(CUT + "always: {elections: {max: 1}}\n")
    assert (report.verdict, report.line) == (VIOLATED, 13)
    assert report.reason.startswith("always {elections: {max: 1}} no longer holds")


def test_clients_without_any_response_make_a_run_vacuous() -> None:
    head = "name: x\nclients: [{name: app}]\nsteps:\n"
    report = simulate("  - crash: [n2, n3]\n  - run: 1s\n", head)
    assert report.verdict == VACUOUS
    assert "clients app" in report.reason


@pytest.mark.parametrize("one_at_a_time", [False, True])
def test_peers_json_restores_survivors_with_different_snapshots(one_at_a_time):
    head = "name: survivors\ncluster: {nodes: 3, leader: n1, snapshot: {threshold: 10, trailing: 2}}\nsteps:\n"
    steps = ["put: 15", "until: {converged: true}", "crash: n3", "put: 30", "crash: [n1, n2]"]
    for name in ("n1", "n2", "n3"):
        steps.append(f"peers_json: {{node: {name}, voters: [n1, n2, n3]}}")
        steps += [f"start: {name}", "run: 1s", f"stop: {name}"] * one_at_a_time
    steps += ["start: [n1, n2, n3]", "put: 30", "until: {converged: true}"]
    report = simulate("".join(f"  - {step}\n" for step in steps), head)
    assert report.verdict == PASS, report.reason


def test_peers_json_restores_a_survivor_with_its_data() -> None:
    head = CLIENTS.replace("nodes: 5", "nodes: 3, snapshot: {threshold: 20, trailing: 5}")
    lost = (
        "  - pick: follower\n    as: one\n  - until: {node: one, applied: leader.committed}\n"
        "  - stop: {client: [near, far]}\n"
        "  - crash: {others: one}\n    wipe: true\n  - stop: one\n"
    )
    back = "  - peers_json: {node: one, voters: [one]}\n  - start: one\n  - until: {leader: one}\n  - join: 2\n"
    end = "expect: {committed_survives: {on: one}, linearizable: {since: start}, peers_json: consumed, voters: 3}\n"
    report = simulate(lost + back + end, head)
    assert report.verdict == PASS, report.reason
    too_early = simulate("  - crash: n2\n  - peers_json: {node: n2, voters: [n2]}\n")
    assert too_early.verdict == INVALID
    assert "must be stopped first" in too_early.reason


@pytest.mark.parametrize(
    "check", ["verify: true", "check: {linearizable: {since: start}}", "check: {exactly_once: true}"]
)
def test_recovery_that_loses_nothing_is_no_violation(check: str) -> None:
    head = "name: x\nclients: [{name: app, count: 3, keys: 8, rate: 100/s, mix: {get: 2, put: 1, cas: 5}}]\nsteps:\n"
    lost = "  - run: 2s\n  - pick: leader\n    as: one\n  - crash: {others: one}\n    wipe: true\n  - stop: one\n"
    back = "  - peers_json: {node: one, voters: [one]}\n  - start: one\n  - run: 3s\n"
    report = simulate(f"{lost}{back}  - {check}\n", head)
    assert report.verdict == PASS, report.reason


LOSS = """\
name: x
clients: [{name: app, count: 3, keys: 3, rate: 100/s}]
steps:
  - until: {leader: one}
  - run: 500ms
  - save: early
  - isolate: follower
    as: behind
  - run: 500ms
  - crash: {others: behind}
    wipe: true
  - stop: behind
  - heal: all
  - peers_json: {node: behind, voters: [behind]}
  - start: behind
  - until: {leader: one}
  - run: 500ms
  - save: late
"""


@pytest.mark.parametrize("restore", ["", "  - restore: early\n  - run: 500ms\n", "  - restore: late\n  - run: 500ms\n"])
def test_restore_does_not_hide_lost_writes(restore: str) -> None:
    """Writes that `behind` didn't receive are lost, and the clients observed the loss."""
    report = simulate(restore, LOSS)
    assert (report.verdict, report.failed_check) == (VIOLATED, "linearizability")


@pytest.mark.parametrize("condition", ["", "expect: {acked: present, exactly_once: true}\n"])
def test_restore_may_discard_client_writes(condition: str) -> None:
    twice = "  - save: a\n  - run: 1s\n  - restore: a\n  - run: 1s\n  - save: b\n  - run: 1s\n"
    report = simulate(f"  - run: 1s\n{twice}  - restore: a\n  - run: 1s\n  - restore: b\n  - run: 1s\n{condition}")
    assert report.verdict == PASS, report.reason


def test_latency_includes_failed_operations() -> None:
    """The cluster has no quorum for most of the run, so reads are refused."""
    steps = "  - run: 2s\n  - crash: [n1, n2, n3]\n  - run: 20s\n  - check: {latency: {client: app, p90: 50ms}}\n"
    report = simulate(steps, "name: x\ncluster: {nodes: 5}\nclients: [{name: app, mix: {get: 1}}]\nsteps:\n")
    assert report.verdict == VIOLATED
    assert "does not hold: p90 is " in report.reason


def test_failed_operation_lasts_until_the_next_response() -> None:
    steps = "  - run: 2s\n  - crash: leader\n    as: old\n  - run: 30s\n  - check: {latency: {client: app, max: 10s}}\n"
    stopped = "  - crash: {others: old}\n  - run: 3s\n  - stop: {client: app}\n  - run: 30s\n"
    checks = "".join(
        f"  - check: {{latency: {{client: app, max: {condition}}}}}\n" for condition in ("{min: 2s}", "15s")
    )
    head = "name: x\nclients: [{name: app, mix: {put: 1}}]\nsteps:\n  - until: {leader: one}\n"
    report = simulate(steps + stopped + checks, head)
    assert report.verdict == PASS, report.reason


def test_undecided_history_does_not_pass(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # Patching raftsim.check itself would leak into the modules that are first imported during this test.
    undecided = SimpleNamespace(linearizable=lambda *_: CheckResult(UNKNOWN, 9, undecided=(("k",),)))
    monkeypatch.setattr("raftsim.scenario.steps.final_checks.check", undecided)
    file = tmp_path / "x.yaml"
    file.write_text(CLIENTS)
    report = simulate("  - run: 1s\n")
    assert (report.verdict, report.failed_check) == ("unknown", "linearizability")
    assert main(["run", str(file), "-seed=1"]) == 3
