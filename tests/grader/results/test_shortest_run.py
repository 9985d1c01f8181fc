"""The search removes everything that a failure doesn't need, and never turns it into another failure."""

from raftsim.check.violation import Violation
from raftsim.grader.loading.implementation import implementation
from raftsim.grader.results.plan_conversion import PlanConversion
from raftsim.grader.results.shortest_run import Search
from raftsim.grader.simulating.run import Options, Run, RunResult
from tests.grader import my_raft


class Raft(my_raft.Raft):
    raftsim_features = {  # noqa: RUF012
        "settings": {"needed": [1], "noise": [1]},
        "defaults": {"needed": 0, "noise": 0},
    }


USER = implementation(Raft)
DRAWN = Run(USER, 0).plan
FIRST, SECOND, THIRD = [fault.length for fault in DRAWN.faults if fault.length][:3]  # lengths identify the faults


def lengths(plan):
    return {fault.length for fault in plan.faults}


def shrink(identity, runs=10_000):
    def identify(run):
        stuck = Violation("service", 0.0, "", "")
        return RunResult(stuck, run.plan, frozenset(), (), 1, 0, 0.0, "", elapsed=100.0), identity(run)

    return Search(USER, 0, Options(), identify, runs).shortest()


def test_conversion_preserves_the_plan() -> None:
    conversion = PlanConversion(DRAWN, ["noise"])
    assert conversion.typed(conversion.run_plan) == DRAWN


def test_only_the_needed_faults_and_settings_remain() -> None:
    plan, is_minimal = shrink(lambda run: {FIRST, THIRD} <= lengths(run.plan) and run.cluster.settings["needed"])
    assert is_minimal
    assert lengths(plan) == {FIRST, THIRD}
    assert (plan.at_default, plan.clients, plan.late_minority) == (("noise",), 0, 0)
    assert not any(fault.commands or fault.comeback for fault in plan.faults)


def test_smaller_run_with_another_failure_is_rejected() -> None:
    plan, _ = shrink(lambda run: "this bug" if SECOND in lengths(run.plan) else "another bug")
    assert lengths(plan) == {SECOND}


def test_fault_that_only_arranges_the_timing_is_removed() -> None:
    plan, _ = shrink(lambda run: lengths(run.plan) >= ({THIRD} if run.plan.variant else {FIRST, THIRD}))
    assert lengths(plan) == {THIRD}


def test_run_that_only_misses_the_early_deadline_is_not_reported() -> None:
    plan, _ = shrink(lambda run: run.plan.is_impatient or SECOND in lengths(run.plan))
    assert lengths(plan) == {SECOND}


def test_symptom_that_needs_the_real_deadline_still_shrinks() -> None:
    plan, _ = shrink(lambda run: not run.plan.is_impatient and SECOND in lengths(run.plan))
    assert lengths(plan) == {SECOND}


def test_exhausted_search_does_not_claim_a_minimum() -> None:
    plan, is_minimal = shrink(lambda run: SECOND in lengths(run.plan), runs=3)
    assert SECOND in lengths(plan)
    assert not is_minimal
