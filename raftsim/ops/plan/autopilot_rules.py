"""Derives when a product's autopilot changes the members, from the same settings that the simulation uses."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from math import inf
from typing import Final

from raftsim.products.facts import removal_window_s
from raftsim.scenario.language.read_cluster import MAX_NODES, NEVER_S
from raftsim.scenario.model.scenario_model import ScenarioCluster

_PROMOTION_DELAY_S: Final = 10.0  # the longest time from stabilization to promotion that real servers took
_SHORTEST_DEAD_AFTER_S: Final = 60.0  # the least that a product with such a setting accepts


@dataclass(frozen=True, slots=True, kw_only=True)
class AutopilotRules:
    """The defaults describe a cluster in which a plan can't count on autopilot."""

    promotion_window_s: tuple[float, float] | None = None  # the earliest and latest promotion of a new server
    removal_window_s: tuple[float, float] | None = None  # the earliest and latest removal of a stopped voter
    min_quorum: int = 0  # removals leave at least this many voters


def autopilot_rules(cluster: ScenarioCluster) -> AutopilotRules:
    product, settings = cluster.product, cluster.node_settings
    if not (product.has_autopilot and settings.autopilot):
        return AutopilotRules()
    config = settings.first_autopilot
    window_s = None
    if config.cleanup_dead_servers and settings.dead_after_s < NEVER_S:
        is_overridden = settings.dead_after_s != product.removes_dead_s
        window_s = removal_window_s(settings.dead_after_s) if is_overridden else product.removal_window_s
    stabilization_s = config.server_stabilization_time_ns / 1e9
    return AutopilotRules(
        promotion_window_s=(stabilization_s, stabilization_s + _PROMOTION_DELAY_S),
        removal_window_s=window_s,
        min_quorum=config.min_quorum,
    )


def other_possible_rules(cluster: ScenarioCluster) -> Iterator[AutopilotRules]:
    """Yield the extremes that the real cluster may have, if the model's autopilot settings are unknown."""
    if cluster.autopilot_known or not cluster.product.has_autopilot:
        return
    assumed = autopilot_rules(cluster)
    window_s = assumed.removal_window_s or removal_window_s(_SHORTEST_DEAD_AFTER_S)
    for rules in (assumed, replace(assumed, promotion_window_s=(0.0, inf))):
        yield replace(rules, removal_window_s=None)
        for min_quorum in range(2, min(cluster.nodes + 2, MAX_NODES)):
            yield replace(rules, removal_window_s=window_s, min_quorum=min_quorum)
