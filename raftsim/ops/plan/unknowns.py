"""Finds the missing facts that a plan's outcome depends on."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import chain, combinations
from typing import Final

from raftsim.ops.plan.autopilot_rules import other_possible_rules
from raftsim.ops.plan.cluster_state import ClusterState, initial_state
from raftsim.ops.plan.forecast import Forecast, forecast
from raftsim.ops.plan.outcomes import IMPOSSIBLE, OUTAGE, SAFE, UNKNOWN, Outcome
from raftsim.ops.plan.plan import Plan, format_step
from raftsim.products.facts import Product
from raftsim.scenario.language.vary import USE
from raftsim.scenario.language.yaml_output import scalars
from raftsim.scenario.model.scenario_model import ScenarioCluster

MAX_VARIANTS: Final = 1024  # with more possible clusters than this, the missing facts are assumed to matter
_MODEL_AGAIN: Final = "run 'raftsim twin' again, adding the output of:"
_RESOLVE: Final = "Resolve any warnings at the top of the model."
_VERBS: Final = ("stop", "start", "add", "promote", "transfer", "leave", "remove")


@dataclass(frozen=True, slots=True)
class Unknown:
    """Why the outcome is unknown, as a clause, and how to settle it. `command` can be empty."""

    reason: str
    advice: str
    command: str = ""


def missing_facts(plan: Plan, baseline: Forecast) -> Iterator[Unknown]:
    """Yield each gap in the model that can change the outcome. `baseline` is the forecast for the model as it is."""
    cluster = plan.cluster
    product = cluster.product
    if not cluster.membership_known:
        yield unknown_membership(product)
    if "vary" in plan.head and any(USE.search(str(word)) for step in plan.steps for word in scalars(step)):
        yield Unknown("the steps use values from 'vary'", "Write the values in the steps, and check each combination.")
    if baseline.outcome == SAFE and not (product.verified_on or product.is_simulated):
        reason = f"the rules for {product.title} are only documented, and weren't verified on real servers"
        yield Unknown(reason, f"To rehearse the plan on local servers, add -on={product.program}.")
    start = initial_state(cluster)
    if _changes_outcome(_server_variants(start, cluster), plan, baseline):
        if cluster.assumed_voters:
            advice = "List the voters, and pass the output to 'raftsim twin' along with your other files:"
            yield Unknown(
                f"the outcome depends on whether {_are(cluster.assumed_voters)} a voter", advice, product.members
            )
        if cluster.assumed_up:
            advice = (
                f"{_RESOLVE} Then run 'raftsim twin' again as it advised, or replace each 'up: unknown'."
                " A running server that's slow or behind needs 'up: false'. To find those servers, run:"
            )
            yield Unknown(f"the outcome depends on whether {_are(cluster.assumed_up)} up", advice, "raftsim why")
    configurations = (replace(start, autopilot=rules) for rules in other_possible_rules(cluster))
    if baseline.outcome != UNKNOWN and _changes_outcome(configurations, plan, baseline):
        advice = "Replace 'autopilot: unknown' in the model with the settings from:"
        yield Unknown("the outcome depends on autopilot's settings", advice, product.autopilot_command)
    releases = [replace(start, product=older) for older in _older_releases(product)]
    if baseline.outcome != UNKNOWN and _changes_outcome(releases, plan, baseline):
        advice = f"Set 'version' in the model's 'cluster' section to the oldest server's release, or {_MODEL_AGAIN}"
        yield Unknown(f"the outcome depends on the {product.title} version", advice, product.states_command)


def unknown_membership(product: Product) -> Unknown:
    """Describe a model whose input didn't list the members."""
    advice = f"{_RESOLVE} Then list the members, and pass the output to 'raftsim twin' along with your other files:"
    return Unknown("the model's membership is unknown", advice, product.members)


def unverified_step(plan: Plan, number: int, reason: str) -> Unknown:
    """Describe a step whose effect can't be predicted."""
    step = format_step(plan.steps[plan.change_positions[number - 1]])
    verbs = ", ".join(verb for verb in _VERBS if verb in plan.cluster.product.procedures)
    advice = f"Rewrite the step with server names and verified verbs ({verbs}), or try it on a test cluster."
    return Unknown(f"step {number} ({step}) can't be checked, because {reason}", advice)


def _changes_outcome(variants: Iterable[ClusterState], plan: Plan, baseline: Forecast) -> bool:
    stages = plan.stages
    for count, variant in enumerate(variants):
        if count >= MAX_VARIANTS or not _is_same(baseline.outcome, forecast(variant, stages).outcome):
            return True
    return False


def _is_same(first: Outcome, second: Outcome) -> bool:
    """Return whether both outcomes are known and agree. They also agree if the plan fails either way."""
    return {first, second} <= {OUTAGE, IMPOSSIBLE} or first == second != UNKNOWN


def _server_variants(start: ClusterState, cluster: ScenarioCluster) -> Iterator[ClusterState]:
    """Yield every other state that the model allows."""
    for down in _subsets(cluster.assumed_up):
        for non_voters in _subsets(cluster.assumed_voters):
            if (down or non_voters) and start.voters - non_voters:
                yield replace(
                    start,
                    voters=start.voters - non_voters,
                    non_voters=start.non_voters | non_voters,
                    down=start.down | down,
                    leader="" if start.leader in down | non_voters else start.leader,
                )


def _subsets(names: tuple[str, ...]) -> Iterator[frozenset[str]]:
    return map(frozenset, chain.from_iterable(combinations(names, size) for size in range(len(names) + 1)))


def _older_releases(product: Product) -> list[Product]:
    """Return the facts for each range of older releases, if the model has no version."""
    if product.version:
        return []
    releases = ((*before.release[:-1], before.release[-1] - 1) for before in product.older)
    return [product.at(".".join(map(str, numbers))) for numbers in releases]


def _are(names: tuple[str, ...]) -> str:
    return f"{names[0]} is" if len(names) == 1 else f"each of {', '.join(names)} is"
