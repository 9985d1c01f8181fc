"""Short plans for the agent swarm."""

from raftsim.bughunt.agent_swarm.agent_run import execute, validate
from raftsim.bughunt.plans.run_plan import RunPlan, Step


def plan_of(*steps, seed=0, storm_s=None, **setup):
    """Each step is a time, an action, and its arguments."""
    numbered = tuple(Step(number, *step) for number, step in enumerate(steps, 1))
    end_s = storm_s or max((step.at_s for step in numbered), default=0) + 2
    return RunPlan("agent", seed, end_s, {"short_waits": True, **setup}, numbered)


def fault(at_s, action, servers, for_s=0.1, **arguments):
    return at_s, action, {"servers": servers, "for_s": for_s, "trigger": "now", **arguments}


def passes(plan):
    validate(plan)
    result = execute(plan)
    assert result.verdict == "pass", f"{result.failed_check}: {result.text}"
    return result


# A promoted server loses its disk, and the leader loses power before it has synced the rollback.
ROLLBACK_ON_A_NON_VOTER = plan_of(
    (2, "grow", {"count": 2}),
    fault(2, "wipe", "follower", 20, trigger="narrowing"),
    fault(2, "power_off", "founders", 1, trigger="rollback", delay_s=0.005),
    servers=1,
    sync_s=0.02,
    storm_s=9,
)
