"""The checks of locks, restores, autopilot, and pings accept correct servers, and detect the bugs they're meant for."""

import pytest

from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.bughunt.swarm import coverage
from raftsim.bughunt.swarm.swarm_run import execute, validate


def plan_of(setup, *steps):
    plan = RunPlan("protocol", 1, 8.0, setup, tuple(Step(number, *step) for number, step in enumerate(steps)))
    validate(plan)
    return plan


N1 = {"server": "n1"}
AUTOPILOT = {"autopilot": True, "pings": True, "dead_after_s": 3, "stabilization_s": 1}
LOCK = plan_of({}, (2.0, "lock", {**N1, "for_s": 5, "release": False}))
RESTORE = plan_of({"clients": 2, "keys": 4, "cas": True}, (3.0, "save", N1), (5.0, "restore", N1))
DEAD_SERVER = plan_of(AUTOPILOT, (2.0, "kill_permanently"))
NEEDED_SERVER = plan_of({**AUTOPILOT, "min_quorum": 3}, (2.0, "kill_permanently"))
NON_VOTER = plan_of(AUTOPILOT, (2.0, "add", {"name": "n4"}), (2.0, "change", {**N1, "changes": {"n4": "learner"}}))


def impatient(reachability, id, _):
    return 60.0 if id == max(reachability._raft.progress) else 0.0


def ignore_restore(*_):
    yield


@pytest.mark.parametrize(
    ("plan", "fact"),
    [
        (LOCK, coverage.LOCK_EXPIRED),
        (RESTORE, coverage.RESTORED),
        (DEAD_SERVER, coverage.AUTOPILOT_REMOVED),
        (NEEDED_SERVER, coverage.KILLED_PERMANENTLY),
        (NON_VOTER, coverage.AUTOPILOT_PROMOTED),
    ],
)
def test_correct_servers_pass(plan, fact):
    result = execute(plan)
    assert (result.verdict, result.facts[fact]) == ("pass", 1)


@pytest.mark.parametrize(
    ("plan", "target", "bug", "problem"),
    [
        (LOCK, "server.lock_expiry.LEASE_TTLS", 1.8, "could rely on it"),
        (LOCK, "server.lock_expiry.LockExpiry.tick", lambda *_: None, "never expired"),
        (RESTORE, "machine.variables.Variables.replace", ignore_restore, "restore-1"),
        (DEAD_SERVER, "server.membership_planner._removal_blocker", lambda *_: "never", "didn't remove"),
        (NEEDED_SERVER, "server.membership_planner._removal_blocker", lambda *_: "", "min_quorum is 3"),
        (NON_VOTER, "server.membership_planner._promotion_blocker", lambda *_: "never", "didn't promote n4"),
        (NON_VOTER, "server.reachability.Reachability.unreached_s", impatient, "which responded"),
        (NON_VOTER, "sim.host.Host.ping", lambda _: None, "but it's healthy"),
    ],
)
def test_bug_is_detected(monkeypatch, plan, target, bug, problem):
    monkeypatch.setattr(f"raftsim.{target}", bug)
    # A broken promise would end the run before these checks.
    monkeypatch.setattr("raftsim.storm.promises.client_rules.ClientRules._broken", lambda *_: None)
    result = execute(plan)
    assert result.verdict == "violated"
    assert problem in result.text
