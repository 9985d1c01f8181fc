"""Pass a scenario's premises on to a product's real servers, or explain why the scenario has to be skipped.

A premise is a setting that the file specifies, unless it's listed in `optional`, or an entry in `needs`.
"""

from collections.abc import Iterator
from math import isclose
from typing import Any

from raftsim.products.needs import Need
from raftsim.products.programs import adapter_of
from raftsim.scenario.language.read_cluster import SNAPSHOT
from raftsim.scenario.language.simulated_only import only_simulated
from raftsim.scenario.live.on_product import pre_vote_on, product_of, refusal, with_product_timeouts
from raftsim.scenario.model.conditions import Latency, Unavailable
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.old_protocols import protocol_problem
from raftsim.scenario.steps.operator_actions import Join, Leave, Promote, Remove
from raftsim.scenario.steps.scenario_parts import all_conditions, all_steps


def skip_reason(scenario: Scenario) -> str:
    """Return why the scenario can't run on its product, or "" if it can or has no product."""
    if problem := protocol_problem(scenario):
        return problem
    if not scenario.on:
        return ""
    if unsupported := refusal(scenario):
        return unsupported
    if keys := only_simulated(scenario):
        return f"live servers don't support {', '.join(keys)} (virtual time only)"
    return "; ".join(unmet_premises(scenario))


def unmet_premises(scenario: Scenario) -> Iterator[str]:
    """Yield a clause for each of the scenario's settings and needs that its product lacks."""
    product = product_of(scenario.on)
    for key, reason in _dropped_settings(scenario).items():
        if key not in scenario.optional:
            yield f"the scenario sets {key}, but {reason}"
    for need in scenario.needs:
        if need == Need.JOIN_FINDS_MOVED_SERVERS and scenario.cluster.retry_join:
            continue
        if difference := product.differences.get(need):
            yield f"the scenario needs {need}, but {product.name} {difference}"
    if _depends_on_timeouts(scenario) and not _keeps_timeouts(scenario):
        yield f"the scenario depends on its exact timeouts, but {product.name} would use {_timeouts(scenario)}"
    if product.has_one_learner and _has_several_learners(scenario):
        yield f"the scenario adds several non-voters at once, but {product.name} allows only one by default"
    if product.has_autopilot and _keeps_non_voter(scenario):
        yield f"the scenario keeps a new server as a non-voter, but autopilot promotes it in {product.name}"


def _keeps_non_voter(scenario: Scenario) -> bool:
    """Return whether a server joins as a non-voter, and no later step promotes any server."""
    awaits_promotion = False
    for step in all_steps(scenario.steps):
        if isinstance(step.action, Join) and not step.action.voter:
            awaits_promotion = True
        elif isinstance(step.action, Promote):
            awaits_promotion = False
    return awaits_promotion


def _has_several_learners(scenario: Scenario) -> bool:
    """Return whether a server joins, which it does as a learner, while there must still be another learner."""
    learners = 0
    for step in all_steps(scenario.steps):
        if isinstance(step.action, Join):
            joining = 1 if step.action.voter else len(step.action.names)
            if learners + joining > 1:
                return True
            learners = 0 if step.action.voter else 1
        elif isinstance(step.action, Promote | Remove | Leave):
            learners = 0
    return False


def _dropped_settings(scenario: Scenario) -> dict[str, str]:
    """Return the settings in the file that the product's servers won't have, each with the reason."""
    cluster = scenario.cluster
    settings = cluster.settings
    product = product_of(scenario.on)
    requested_and_actual: dict[str, tuple[object, object]] = {
        "prevote": (settings.pre_vote, pre_vote_on(scenario)),
        "check_quorum": (settings.check_quorum, True),
        "stickiness": (settings.stickiness, True),
        "lease_reads": (settings.lease_reads, False),
        "fast_failover": (settings.fast_failover, product.has_fast_failover),
        "own_timeout": (settings.own_timeout, product.own_timeout),
        "initial_timeout_multiplier": (settings.initial_timeout_multiplier, product.initial_timeout_multiplier),
        "leader_lease": (settings.leader_lease, product.leader_lease),
        "confirm_changes": (settings.confirm_changes, product.confirms_changes),
        "raft_protocol": (cluster.raft_protocol, 3),
        "leader_setup": (f"{cluster.node_settings.leader_setup_s:g}s", f"{product.leader_setup_s:g}s"),
        "member_wait": (f"{cluster.node_settings.member_wait_s:g}s", f"{product.member_wait_s:g}s"),
    }
    passed_on = {"autopilot", *_snapshot_settings(scenario)}
    dropped = {}
    for key in (*cluster.settings_given, *_implied_by_product(scenario)):
        if key in requested_and_actual:
            requested, actual = requested_and_actual[key]
            if requested != actual:
                dropped[key] = f"{product.name} runs with '{key}: {str(actual).lower()}'"
        elif key not in passed_on:
            dropped[key] = f"raftsim can't configure {product.name} with that value"
    return dropped


def _implied_by_product(scenario: Scenario) -> Iterator[str]:
    """Yield the election rules that aren't raftsim's defaults, because the file's `product` may have selected them."""
    settings = scenario.cluster.settings
    rules = {
        "prevote": not settings.pre_vote,
        "own_timeout": settings.own_timeout,
        "initial_timeout_multiplier": settings.initial_timeout_multiplier > 1,
        "leader_lease": settings.leader_lease,
        "confirm_changes": not settings.confirm_changes,
    }
    return (key for key, differs in rules.items() if differs)


def _depends_on_timeouts(scenario: Scenario) -> bool:
    clauses = [clause for condition in all_conditions(scenario) for clause in condition.clauses]
    has_time_budget = any(isinstance(clause, Unavailable | Latency) for clause in clauses)
    return Need.EXACT_TIMEOUTS in scenario.needs or (has_time_budget and "election" not in scenario.optional)


def _keeps_timeouts(scenario: Scenario) -> bool:
    requested, actual = scenario.cluster.settings, with_product_timeouts(scenario)
    names = ("election_timeout_min_s", "election_timeout_max_s", "heartbeat_interval_s")
    return all(isclose(getattr(requested, name), getattr(actual, name)) for name in names)


def _timeouts(scenario: Scenario) -> str:
    actual = with_product_timeouts(scenario)
    election = f"{actual.election_timeout_min_s:g} to {actual.election_timeout_max_s:g} s"
    return f"{1000 * actual.heartbeat_interval_s:g} ms heartbeats, election timeouts of {election}"


def _snapshot_settings(scenario: Scenario) -> dict[str, int]:
    """Return the file's snapshot settings that the product accepts. That excludes 0, which selects a default."""
    cluster = scenario.cluster
    if adapter_of(scenario.on).snapshot_keys(scenario.on) is None:
        return {}
    values = {name: getattr(cluster.node_settings, name) for name in SNAPSHOT if name in cluster.settings_given}
    return {name: value for name, value in values.items() if value}


def product_config(scenario: Scenario) -> dict[str, Any]:
    """Return the product's equivalents of the scenario's snapshot settings, by dotted configuration key."""
    values = _snapshot_settings(scenario)
    keys = adapter_of(scenario.on).snapshot_keys(scenario.on)
    return keys.config(**values) if keys else {}


def settings_on(scenario: Scenario) -> str:
    """Describe the timeouts that the product will use, and the optional settings that it ignores."""
    text = f"{_timeouts(scenario)}, and every 'within' multiplied by {adapter_of(scenario.on).slack:g}"
    if ignored := _dropped_settings(scenario):
        text += f" (ignored settings: {', '.join(ignored)})"
    return text
