"""Searches for a scenario and a seed that fail the same check as a plan in the protocol tier.

A scenario has other clients and random draws than the swarm, so a recording doesn't always reproduce the failure.
"""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import chain, islice
from typing import Final

from raftsim.bughunt.mutants.run_with_mutant import package
from raftsim.bughunt.plans.run_plan import RunPlan
from raftsim.bughunt.shrink.budget import Budget, OnProgress
from raftsim.bughunt.shrink.candidate_runner import CandidateRunner
from raftsim.bughunt.shrink.shrink_swarm import SwarmFailure
from raftsim.bughunt.shrink.shrinker import DoesNotFail, Shrinker
from raftsim.bughunt.swarm import final_repair
from raftsim.bughunt.sweep.subjects import EXCEPTION
from raftsim.check.client_history.client_guarantees import HISTORY_RULES
from raftsim.scenario.language.yaml_output import Document, Step, with_steps, write
from raftsim.scenario.steps.run_report import DURABILITY, LIVENESS
from raftsim.sim.reference_machine import EQUAL_ANSWERS
from raftsim.storm.promises.check_names import PROMISES
from raftsim.storm.raft_rules.rule import RULES

SEEDS: Final = 50  # how many seeds each scenario is tried with
OTHER_RUNS: Final = 3  # how many of the shrunk plan's failures with other seeds are recorded

_FINAL_CHECKS: Final = {final_repair.CONVERGENCE: LIVENESS, final_repair.DURABILITY: DURABILITY}
_SWARM_ONLY: Final = {EXCEPTION, final_repair.SERVICE, *HISTORY_RULES} - _FINAL_CHECKS.keys()
_RULE_CHECKS: Final = {*(rule.check for rule in RULES), *PROMISES}
# A restart between commands triggers most bugs in custom state machines.
_RESTART: Final[list[Step]] = [
    {"until": {"leader": "one"}},
    {"put": 40},
    {"crash": "leader", "as": "old"},
    {"restart": "old"},
    {"until": {"converged": True}},
    {"put": 10},
]


def find_scenario(original: SwarmFailure, shrunk: RunPlan, budget: Budget, show: OnProgress) -> Shrinker | None:
    """Return a shrinker for the first scenario that fails. The search doesn't count against `budget`."""
    swarm, check = original.swarm, original.result.failed_check
    if check in _SWARM_ONLY:
        return None
    runner = CandidateRunner(swarm.mutant)
    custom_machine = {"machine": swarm.machine} if swarm.machine else {}
    for document in _candidates(original, shrunk):
        text = write({"name": f"{swarm.name}-{shrunk.seed}", **custom_machine, **document})
        for seed in dict.fromkeys([shrunk.seed, *range(SEEDS)]):
            show(f"converting the plan to a scenario, trying seed {seed}")
            result = runner.run(text, seed)
            if result is None:
                break
            if result.failed_check in (check, _FINAL_CHECKS.get(check)):
                with suppress(DoesNotFail):
                    return Shrinker(text, seed, runner, budget, show)
    return None


def _candidates(original: SwarmFailure, shrunk: RunPlan) -> Iterator[Document]:
    swarm, check = original.swarm, original.result.failed_check
    if check == EQUAL_ANSWERS:
        yield {"steps": _RESTART}
    record = package(swarm.mutant).module("bughunt.shrink.swarm_recording").record
    reseeded = (replace(shrunk, seed=seed) for seed in range(SEEDS) if seed != shrunk.seed)
    for plan in chain([shrunk], islice(filter(original.reproduce, reseeded), OTHER_RUNS), [original.plan]):
        document = record(plan, swarm.machine)
        if check in _RULE_CHECKS:
            document = {**document, "cluster": {**document.get("cluster", {}), "check_rules": True}}
        yield _with_ending(document, check)


def _with_ending(document: Document, check: str) -> Document:
    if check not in _FINAL_CHECKS:
        return with_steps(document, [*document["steps"], {"run": "2s"}])
    # A minority that the plan leaves broken would prevent convergence even without a bug.
    ending: list[Step] = [{"clear_faults": True}, {"until": {"converged": True}, "within": "60s"}]
    document = with_steps(document, [*document["steps"], *ending])
    return {**document, "expect": [{"acked": "present"}]} if check == final_repair.DURABILITY else document
