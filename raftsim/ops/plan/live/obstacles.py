"""Decides whether the installed product can stand in for the modeled cluster."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from raftsim.ops.plan.autopilot_rules import autopilot_rules
from raftsim.ops.plan.cluster_state import ClusterState, initial_state
from raftsim.ops.plan.forecast import forecast
from raftsim.ops.plan.live.local_model import with_cluster_keys
from raftsim.ops.plan.live.programs import Programs
from raftsim.ops.plan.plan import Plan
from raftsim.ops.plan.runbook import NoRunbook, RunbookStep, runbook_steps
from raftsim.products.facts import Membership
from raftsim.scenario.model.scenario_model import ScenarioCluster


def obstacle(plan: Plan, steps: Sequence[RunbookStep], programs: Programs) -> str:
    """Return why the plan's runbook can't be rehearsed, or "" if it can."""
    model = plan.cluster
    if not model.membership_known:
        return "the model doesn't list all of the cluster's members"
    if model.alarms:
        return f"raftsim can't raise the model's {model.alarms[0]} alarm on local servers"
    if manual := next((step for step in steps if step.action == "manual"), None):
        return f"step {manual.step} must be done by hand: {manual.description}"
    if _autopilot_matters(plan, programs):
        return "the plan depends on autopilot settings that raftsim can't give to local servers"
    if not _version_matters(plan, steps, programs):
        return ""
    installed = programs.product.name
    if model.product.version:
        return (
            f"{installed} is installed, and it handles this plan differently than {model.product.name}."
            " Set -on to the path of a program with the model's version"
        )
    return (
        f"{installed} is installed, and it handles this plan differently than the newest release."
        " Set 'version' in the model's 'cluster' section"
    )


def _autopilot_matters(plan: Plan, programs: Programs) -> bool:
    """Return whether local servers would end up with other members. They can only turn off dead server cleanup."""
    if not programs.product.has_autopilot:
        return False
    modeled = initial_state(plan.cluster)
    rules = autopilot_rules(Plan({"name": plan.name, "cluster": {"product": programs.product.key}}, ()).cluster)
    if modeled.autopilot.removal_window_s is None:
        rules = replace(rules, removal_window_s=None)

    def memberships(start: ClusterState) -> list[set[Membership]]:
        predictions = forecast(start, plan.stages).predictions
        return [{state.membership for state in prediction.after_waits} for prediction in predictions]

    return memberships(modeled) != memberships(replace(modeled, autopilot=rules))


def _version_matters(plan: Plan, steps: Sequence[RunbookStep], programs: Programs) -> bool:
    modeled, installed = plan.cluster.product, programs.product
    if modeled.pre_vote != installed.pre_vote and not installed.has_pre_vote_setting:
        return True
    try:
        return runbook_steps(with_cluster_keys(plan, version=installed.version)) != list(steps)
    except NoRunbook:
        return True


def election_timeout_s(model: ScenarioCluster, programs: Programs) -> float:
    """Return the local servers' minimum election timeout."""
    modeled_s = model.settings.election_timeout_min_s
    return programs.adapter.election_s(modeled_s) if programs.adapter else modeled_s


def approximations(model: ScenarioCluster, programs: Programs) -> Iterator[str]:
    """Yield a sentence for each way in which the local cluster differs from the model."""
    installed = programs.product
    if model.product.version and model.product.version != installed.version:
        yield f"The model is of {model.product.name}. raftsim knows of no difference that affects this plan."
    timeout_s = election_timeout_s(model, programs)
    if timeout_s != model.settings.election_timeout_min_s:
        yield f"The election timeout was {timeout_s:g} s, the closest to the model's that {installed.title} supports."
