"""Decides whether a smaller plan fails in the same way as a swarm run."""

from dataclasses import replace

from raftsim.bughunt.plans.run_plan import RunPlan
from raftsim.bughunt.shrink.shrinker import DoesNotFail
from raftsim.bughunt.single_run.plan_runner import swarm_of
from raftsim.bughunt.sweep.seed_result import FAILED, Result
from raftsim.bughunt.sweep.subjects import Swarm
from raftsim.check.client_history.client_guarantees import HISTORY_RULES


class SwarmFailure:
    """A seed's `plan` and its failed `result`. Raises DoesNotFail if the seed passes, or fails without its mutant."""

    def __init__(self, swarm: Swarm, seed: int) -> None:
        self.swarm = swarm
        self.plan = swarm.plan(seed)
        self.result = swarm.execute(self.plan)
        if self.result.verdict != FAILED:
            raise DoesNotFail(f"seed {seed} doesn't cause a violation")
        if check := self._failed_check_without_mutant(self.plan):
            raise DoesNotFail(f"seed {seed} fails the {check!r} check even without the mutant {swarm.mutant}")

    def reproduce(self, plan: RunPlan) -> Result | None:
        """Return the plan's result if it's the same failure."""
        try:
            swarm_of(plan.tier).validate(plan)
        except ValueError:
            return None
        result = self.swarm.execute(plan)
        if result.verdict != FAILED or _kind(result) != _kind(self.result) or self._failed_check_without_mutant(plan):
            return None
        return result

    def count_failing_seeds(self, plan: RunPlan, count: int) -> int:
        return sum(self.reproduce(replace(plan, seed=seed)) is not None for seed in range(count))

    def _failed_check_without_mutant(self, plan: RunPlan) -> str:
        if not self.swarm.mutant:
            return ""
        result = replace(self.swarm, mutant="").execute(plan)
        return result.failed_check if result.verdict == FAILED else ""


def _kind(result: Result) -> str:
    # A message about the client history quotes operations, which differ from run to run.
    return result.failed_check if result.failed_check in HISTORY_RULES else result.signature
