"""Follow the printed advice on simulated agents."""

import re
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from raftsim.bughunt.plans.plan_file import read_plan
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.ops.why.repair import histories, host_steps, planner, quorum_plan
from tests.bughunt.agent_swarm.plans import ROLLBACK_ON_A_NON_VOTER
from tests.depth import scaled
from tests.ops.why.following.frozen_storm import harsh_plan, short_plan
from tests.ops.why.following.simulated_site import follow_in_simulation, stays_broken


def plan_with(*actions: tuple[str, dict], **setup: object) -> RunPlan:
    """Return a plan whose actions are two seconds apart, after some writes."""
    actions = (("load_data", {"count": 2, "size": 500}), *actions)
    steps = tuple(Step(number, 2.0 * number, *action) for number, action in enumerate(actions, 1))
    return RunPlan("agent", 1, 2.0 * len(actions) + 0.9, setup, steps)


def saved_plan(name: str) -> RunPlan:
    return read_plan(str(Path(__file__).with_name("plans") / f"{name}.yaml")).plan


def fault(name: str, servers: str, for_s: float = 20.0, **arguments: str) -> tuple[str, dict]:
    return name, {"servers": servers, "for_s": for_s, "trigger": "now", **arguments}


WIPED = plan_with(fault("wipe", "majority", 0.1), raft_protocol=3)
REMOVED = plan_with(("remove_wrong_peer", {"server": "follower"}), fault("pause", "leader"), servers=4)
SPLIT = plan_with(("recover_without_wiping", {}), ("load_data", {"count": 2, "size": 500}))
ISOLATED = plan_with(fault("cut", "majority", peers="servers", direction="both"), servers=4)
# Each plan, and a step that its repair must have
SITUATIONS = {
    "wiped majority": (WIPED, "> Stop every server, write"),
    "removed server": (REMOVED, "> Resume"),
    "two histories": (SPLIT, "> Stop n"),
    "wrong address": (plan_with(("advertise_wrong_address", {})), "> Correct n4's advertise.rpc"),
}


@pytest.mark.parametrize(("plan", "step"), SITUATIONS.values(), ids=SITUATIONS)
def test_one_round_repairs(plan: RunPlan, step: str) -> None:
    outcome = follow_in_simulation(plan)
    assert (outcome.rounds, outcome.problem, outcome.failed_commands) == (1, "", []), outcome.transcript
    assert step in outcome.transcript


@pytest.mark.parametrize("setup", [{}, {"short_waits": True}], ids=["defaults", "initial autopilot entry"])
def test_empty_cluster_is_not_kept_instead_of_the_only_data(setup: dict) -> None:
    plan = plan_with(("rebuild", {"fresh_backup": False}), ("start_old_disk", {"count": 1}), **setup)
    outcome = follow_in_simulation(plan)
    assert not outcome.problem, outcome.transcript
    assert "> Stop every server, write" in outcome.transcript


def test_recovered_cluster_is_kept_instead_of_a_new_one_without_a_quorum() -> None:
    outcome = follow_in_simulation(saved_plan("recovered-and-new-cluster"))
    assert not outcome.problem, outcome.transcript
    assert "you want to keep n2's cluster" in outcome.transcript


def test_recovery_is_advised_if_only_a_non_voter_has_the_rollback() -> None:
    outcome = follow_in_simulation(ROLLBACK_ON_A_NON_VOTER)
    assert (outcome.problem, outcome.failed_commands) == ("", []), outcome.transcript
    assert "> Stop every server, write" in outcome.transcript


def test_unused_recovery_is_not_kept_instead_of_later_writes() -> None:
    outcome = follow_in_simulation(saved_plan("unused-recovery"))
    assert not outcome.problem, outcome.transcript
    assert "the separate history on n3" in outcome.transcript


def test_compacted_recovery_is_not_kept_instead_of_a_write_that_it_lacks() -> None:
    outcome = follow_in_simulation(saved_plan("compacted-recovery"))
    assert not outcome.problem, outcome.transcript
    assert "the separate history on n2" in outcome.transcript


def test_history_is_stopped_before_the_repair_can_revive_it() -> None:
    outcome = follow_in_simulation(saved_plan("revived-history"))
    assert not outcome.problem, outcome.transcript
    assert outcome.transcript.index("> Stop n3, so that") < outcome.transcript.index("> Start n2")


def test_recovery_with_a_removal_is_kept_instead_of_later_writes() -> None:
    outcome = follow_in_simulation(saved_plan("recovery-with-a-removal"))
    assert (outcome.problem, outcome.failed_commands) == ("", []), outcome.transcript
    assert "n6 was removed on request" in outcome.transcript
    assert "accept losing the separate history on n5" in outcome.transcript
    assert "> Add n6" not in outcome.transcript


def test_removal_from_before_a_recovery_is_respected() -> None:
    outcome = follow_in_simulation(saved_plan("removal-before-a-recovery"))
    assert not outcome.problem, outcome.transcript
    [removed] = set(re.findall(r"(n\d) was removed on request", outcome.transcript))  # whichever server was leading
    assert set(re.findall(r"> Add (n\d)", outcome.transcript)) == {"n2", "n3"} - {removed}
    assert removed in {"n2", "n3"}, "the plan recovered from the removed server"


def test_member_is_removed_if_a_removed_disk_runs_at_its_address() -> None:
    outcome = follow_in_simulation(saved_plan("removed-disk-at-a-members-address"))
    assert (outcome.problem, outcome.failed_commands) == ("", []), outcome.transcript
    assert "> Remove" in outcome.transcript


def test_harness_completes_the_settings_of_a_moved_server() -> None:
    outcome = follow_in_simulation(saved_plan("unfinished-move"))
    assert "> Check that http://10.0.0.7:4646 is running" in outcome.transcript


@pytest.mark.parametrize(
    ("name", "step"), [("slow-disk", "faster disk for n2"), ("failing-disks", "n1, n2, and n3 can write to disk")]
)
def test_steps_name_the_disks_to_check(name: str, step: str) -> None:
    outcome = follow_in_simulation(saved_plan(name))
    assert not outcome.problem, outcome.transcript
    assert step in outcome.transcript


def test_harness_repairs_nothing_without_advice(monkeypatch: pytest.MonkeyPatch) -> None:
    assert not stays_broken(plan_with())
    assert stays_broken(ISOLATED)
    monkeypatch.setattr(planner._Planner, "_revive", lambda _: [planner._CHECK_AGAIN])
    assert follow_in_simulation(ISOLATED).problem


@pytest.mark.parametrize("count", [8, pytest.param(160, marks=pytest.mark.soak)])
@pytest.mark.parametrize("generate", [short_plan, harsh_plan])
@pytest.mark.sampled(2)
def test_swarm_states_are_repaired(generate: Callable[[int], RunPlan], count: int) -> None:
    """Harmful advice always fails. A fault can hide behind two others, so a few states may need a third round."""
    outcomes, errors = {}, {}
    for seed in range(scaled(count, at_least=5)):
        try:
            outcomes[seed] = follow_in_simulation(generate(seed))
        except AssertionError as error:
            errors[seed] = error
    if errors:
        raise ExceptionGroup(f"harmful advice for seeds {list(errors)}", list(errors.values()))
    broken = sum(outcome.rounds > 0 for outcome in outcomes.values())
    unrepaired = {
        seed: outcome.transcript for seed, outcome in outcomes.items() if outcome.problem or outcome.failed_commands
    }
    assert len(unrepaired) < broken
    assert len(unrepaired) <= max(1, broken // 20), unrepaired


def test_needless_recovery_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(histories.History, "can_elect", False)
    with pytest.raises(AssertionError, match="a needless recovery"):
        follow_in_simulation(ISOLATED)


def test_needless_loss_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(histories.History, "extends", lambda *_: False)
    with pytest.raises(AssertionError, match="a needless loss"):
        follow_in_simulation(saved_plan("unused-recovery"))


def test_removal_before_a_recovery_does_not_excuse_a_needless_loss(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(histories, "_worth", lambda history, *_: -history.log.recoveries)
    removal = ("remove", {"server": "follower", "how": "running", "times": 1})
    recovery = ("recover_without_wiping", {})
    writes = ("load_data", {"count": 2, "size": 500})
    plan = replace(plan_with(removal, recovery, writes, writes, servers=4), seed=6)  # The recovery gets the writes.
    with pytest.raises(AssertionError, match="a needless loss"):
        follow_in_simulation(plan)


def test_unannounced_loss_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    discard = host_steps.discard
    monkeypatch.setattr(planner._Planner, "_revive", lambda self: discard(self._replicas, "you accept losing nothing"))
    with pytest.raises(AssertionError, match="lost without notice"):
        follow_in_simulation(ISOLATED)


def test_undoing_a_removal_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(quorum_plan, "REQUESTED", "another cause")
    with pytest.raises(AssertionError, match="undoes a removal"):
        follow_in_simulation(REMOVED)
