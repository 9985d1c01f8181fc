"""Lists the simplifications and settings that a plan's outcome rests on."""

from collections.abc import Iterator, Sequence

from raftsim.ops.plan.autopilot_rules import autopilot_rules
from raftsim.ops.plan.forecast import Forecast, Prediction
from raftsim.ops.plan.leader_changes import uncertain_leader_changes
from raftsim.ops.plan.plan import Plan
from raftsim.ops.plan.step_effects import Move
from raftsim.products.facts import Product, release
from raftsim.scenario.language.yaml_output import scalars, verb_of
from raftsim.scenario.model.scenario_model import ScenarioCluster


def assumptions_of(plan: Plan, forecast: Forecast, checked_rows: int) -> list[str]:
    """Return a sentence for each assumption behind the first `checked_rows` rows."""
    cluster = plan.cluster
    predictions = forecast.predictions[:checked_rows]
    moves = [move for prediction in predictions for move in prediction.moves or ()]
    sentences = [
        "Each step starts only after the previous one has taken effect, as the checks in -runbook ensure.",
        *_about_model(cluster),
        *_about_repairs(cluster, moves),
        *_about_leader(plan, predictions),
        *_about_release(cluster.product),
        *_about_autopilot(cluster, predictions),
        *_about_moves(cluster.product, moves),
    ]
    if checked_rows > len(predictions) and forecast.unverified:
        sentences.append(f"From step {len(predictions)} on, only the simulated choices and timings were checked.")
    return list(dict.fromkeys(sentences))


def _about_model(cluster: ScenarioCluster) -> Iterator[str]:
    yield "Every running server keeps up with the leader. Saved output can't prove that, so check with 'raftsim why'."
    if not cluster.membership_known:
        yield "The cluster has no other members than those in the model."
    if cluster.assumed_up:
        yield f"The servers in an unknown state are up: {', '.join(cluster.assumed_up)}."
    if cluster.slow:
        yield f"Servers with 'slow: true' add no fault tolerance, even after a restart: {', '.join(cluster.slow)}."
    if cluster.assumed_voters:
        yield f"The servers with an unknown role are voters: {', '.join(cluster.assumed_voters)}."
    if cluster.sealed:
        yield f"Sealed servers are treated as down until a 'start' step unseals them: {', '.join(cluster.sealed)}."


def _about_repairs(cluster: ScenarioCluster, moves: Sequence[Move]) -> Iterator[str]:
    for move in moves:
        if move.operation == "start" and move.server in cluster.down:
            yield f"{move.server} works normally after it starts. A restart doesn't fix a slow or full disk."


def _about_leader(plan: Plan, predictions: Sequence[Prediction]) -> Iterator[str]:
    cluster = plan.cluster
    selectors = {word for step in plan.steps if verb_of(step) != "until" for word in scalars(step[verb_of(step)])}
    if cluster.leader and not selectors.isdisjoint({"leader", "follower"}):
        yield f"{cluster.leader} is still the leader when the plan starts."
    if numbers := [str(number) for number in uncertain_leader_changes(cluster.leader, predictions)]:
        steps = f"step {numbers[0]}" if len(numbers) == 1 else f"steps {', '.join(numbers)}"
        yield f"The leader isn't known before {steps}, so the table shows the downtime of a leader change."


def _about_release(product: Product) -> Iterator[str]:
    if product.is_simulated:
        return
    if product.waits_for_forwarded_requests:
        yield "If the leader hangs or is isolated, add your clients' request timeout to the downtime."
    if not product.verified_on:
        yield f"{product.title} behaves as documented. Its rules weren't verified on real servers."
    elif warning := product.untested_warning([product.version]):
        yield warning
    elif release(product.version)[:2] != release(product.verified_on):
        yield f"The rules for {product.title} were verified on release {product.verified_on}, and apply to yours."


def _about_autopilot(cluster: ScenarioCluster, predictions: Sequence[Prediction]) -> Iterator[str]:
    product = cluster.product
    if not product.has_autopilot:
        return
    rules = autopilot_rules(cluster)
    if cluster.autopilot is None and {"autopilot", "dead_after"}.isdisjoint(cluster.settings_given):
        yield "Autopilot has its default settings."
    if cluster.non_voters:
        yield (
            f"Autopilot doesn't promote the existing non-voters: {', '.join(cluster.non_voters)}."
            " A new server is only treated as a voter after a 'promote' step."
        )
    states = [state for prediction in predictions for state in prediction.after_step]
    if any(state.promotion_timers for state in states):
        yield "Autopilot can promote a new server at any time. The table shows the worst case."
    if rules.removal_window_s is None:
        return
    if any(state.voters & state.down for state in states):
        earliest_s, latest_s = rules.removal_window_s
        yield (
            f"Autopilot removes a stopped voter after {earliest_s:g} to {latest_s:g} s, and only the plan's waits count"
            " toward that time. If a restart takes longer, wait until the server is a voter again."
        )
        if rules.min_quorum:
            yield f"Autopilot keeps at least {rules.min_quorum} voters, even if some of them are down."
    for number, prediction in enumerate(predictions[:-1], 1):
        voters_before = frozenset[str]().union(*(state.voters for state in prediction.after_step))
        members_after = frozenset[str]().union(*(state.members for state in prediction.after_waits))
        if removed := sorted(voters_before - members_after):
            yield f"Before step {number}, autopilot has removed {' and '.join(removed)}. Check that it has."


def _about_moves(product: Product, moves: Sequence[Move]) -> Iterator[str]:
    for move in moves:
        procedure = product.procedures.get(move.operation)
        if procedure is not None and procedure.requires:
            yield procedure.requires.format(name=move.server)
        if move.operation == "transfer" and product.chooses_successor:
            yield f"{product.title} chooses the new leader itself, so it may not be {move.server}."
