"""Each rule reports its bug in a run that no other check fails, and accepts the same run without the bug."""

from dataclasses import replace

import pytest

from raftsim.bughunt.mutants.run_with_mutant import package
from raftsim.bughunt.swarm.coverage import SNAPSHOT_FAILED
from raftsim.bughunt.swarm.swarm_run import execute
from raftsim.raft import election
from raftsim.raft.messages import Vote
from raftsim.raft.raft import HANDLERS
from tests.bughunt.swarm.test_feature_checks import N1, plan_of

LEADER = {"server": "leader"}
NO_PRE_VOTE = {"pre_vote": False, "stickiness": False}
SNAPSHOTS = {"snapshot_threshold_entries": 10, "trailing_entries": 0, "disk_form": "bytes"}
BUSY = {"clients": 2, "requests_per_s": 36, "keys": 8}
ISOLATION = (2.0, "isolate", LEADER)
READS = (2.0, "isolate_and_read", {**LEADER, "after_s": 0.01})
DIVERGENCE = plan_of(SNAPSHOTS, (8.0, "diverge_logs"))
SLOW_TRANSFER = plan_of(
    {**SNAPSHOTS, **BUSY, "snapshot_chunk_bytes": 50, "delay": "wan"}, (1.0, "crash", {**N1, "down_s": 3})
)
SEEDS = range(30)


def first_problem(run, plan):
    """Return the first seed's plan that breaks a rule, and the message."""
    plans = (replace(plan, seed=seed) for seed in SEEDS)
    return next((plan, result.text) for plan in plans if (result := run(plan)).failed_check.endswith(" rules"))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("mutant", "plan", "rule"),
    [
        ("repeated-request-refused", plan_of({"duplicate": 0.5}), "grant votes"),
        ("newer-in-both-gets-the-vote", DIVERGENCE, "grant votes"),
        ("nobody-is-loyal", plan_of({}, (2.0, "cut", {**LEADER, "peer": "n1"})), "stickiness"),
        ("timeout-drawn-once", plan_of({}, ISOLATION), "random timeouts"),
        ("leader-without-quorum-stays", plan_of({}, ISOLATION), "check-quorum"),
        (
            "leader-with-stuck-disk-stays",
            plan_of(BUSY, (2.0, "inject", {**LEADER, "fault": "stall", "for_s": 3})),
            "check-quorum",
        ),
        ("any-answer-confirms", plan_of({**BUSY, "delay": "wan"}), "confirm reads"),
        ("lease-from-the-answer", plan_of({"clock_drift": 0.01, "delay": "wan"}, READS), "date replies"),
        ("removal-unconfirmed", plan_of({}, (2.0, "remove", {**LEADER, "peer": "n1"})), "confirm the new quorum"),
        ("conflict-survives-restart", DIVERGENCE, "stored log"),
        ("log-cut-for-one-snapshot", plan_of({**SNAPSHOTS, **BUSY}, (7.0, "crash", N1)), "stored log"),
        ("transfer-never-finished", SLOW_TRANSFER, "finish sending a snapshot"),
    ],
)
def test_rule_detects_mutant(mutant, plan, rule):
    failed_plan, text = first_problem(package(mutant).module("bughunt.swarm.swarm_run").execute, plan)
    assert text.endswith(f"(rule: {rule})")
    assert execute(failed_plan).verdict == "pass"


STRAIN = plan_of({"disk_form": "bytes"}, (8.0, "strain_disks"))
EXPIRY = plan_of({}, (8.0, "expire_lease"))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("mutant", "plan"),
    [
        ("sync-error-swallowed", STRAIN),
        ("sync-tried-again", STRAIN),
        ("page-cache-trusted", STRAIN),
        ("renewal-not-recorded", EXPIRY),
        ("lock-timers-outlive-term", EXPIRY),
        ("lost-lease-renewed", EXPIRY),
        ("lock-delay-skipped", EXPIRY),
        ("peers-listed-unconfirmed", DIVERGENCE),
    ],
)
def test_closing_action_finds_mutant(mutant, plan):
    run = package(mutant).module("bughunt.swarm.swarm_run").execute
    plans = (replace(plan, seed=seed) for seed in SEEDS)
    failed_plan = next(plan for plan in plans if run(plan).verdict == "violated")
    assert execute(failed_plan).verdict == "pass"
    assert run(replace(failed_plan, steps=())).verdict == "pass"


def test_disks_of_records_cannot_be_strained():
    with pytest.raises(ValueError, match="strain_disks requires 'disk_form: bytes'"):
        plan_of({}, (8.0, "strain_disks"))


def test_timer_must_not_restart_for_a_rejected_candidate_with_a_higher_term(monkeypatch):
    def on_vote(raft, message, now):
        term = raft.term
        election.on_vote(raft, message, now)
        if raft.term > term:
            election.reset_election_timer(raft, now)

    plan = plan_of({**NO_PRE_VOTE, "clients": 1}, (2.0, "cut", {**LEADER, "peer": "n1"}))
    with monkeypatch.context() as patch:
        patch.setitem(HANDLERS, Vote, on_vote)
        failed_plan, text = first_problem(execute, plan)
    assert text.endswith("(rule: keep the timer)")
    assert execute(failed_plan).verdict == "pass"


def test_run_stops_at_the_first_broken_rule():
    """Without its no-op entry, a leader also keeps the cluster from converging."""
    result = package("no-opening-entry").module("bughunt.swarm.swarm_run").execute(plan_of({}))
    assert result.text.endswith("(rule: start the term)")
    assert result.text.startswith(f"at {result.virtual_s:.6f} s")


def test_server_takes_a_snapshot_after_a_failed_one():
    plan = plan_of({**SNAPSHOTS, **BUSY}, (1.0, "fail_snapshot", N1))
    result = execute(plan)
    assert (result.verdict, result.facts[SNAPSHOT_FAILED]) == ("pass", 1)
    mutated = package("failed-snapshot-is-the-last").module("bughunt.swarm.swarm_run")
    assert mutated.execute(plan).text.endswith("(rule: take due snapshots)")
