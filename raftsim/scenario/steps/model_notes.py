"""Describe where a run differs from the real cluster that its scenario models."""

from collections.abc import Iterator

from raftsim.scenario.model.scenario_model import ScenarioCluster


def model_notes(cluster: ScenarioCluster) -> Iterator[str]:
    """Yield a line for each fact in `cluster` that the run ignores or approximates."""
    if not cluster.membership_known:
        yield "note: the membership is unknown, so the real cluster may have other members"
    if cluster.alarms:
        yield f"note: ignoring alarms ({', '.join(cluster.alarms)}), although they make the real cluster reject writes"
    if cluster.sealed:
        yield f"note: treating sealed servers as down: {', '.join(cluster.sealed)}"
    if cluster.slow:
        yield f"note: running slow servers at normal speed: {', '.join(cluster.slow)}"
    if cluster.assumed_voters:
        yield f"note: treating servers with 'voter: unknown' as voters: {', '.join(cluster.assumed_voters)}"
    if cluster.assumed_up:
        yield f"note: treating servers with 'up: unknown' as up: {', '.join(cluster.assumed_up)}"
