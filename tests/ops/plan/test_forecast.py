"""The forecast agrees with a brute-force quorum calculation, and covers every timing of autopilot."""

from dataclasses import dataclass, field
from itertools import combinations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.ops.plan.cluster_state import initial_state
from raftsim.ops.plan.forecast import forecast, forecast_plan
from raftsim.ops.plan.plan import Stage
from raftsim.ops.plan.unknowns import missing_facts
from raftsim.scenario.language.yaml_output import Step
from tests.ops.plan.plans import model, plan

PRODUCTS = ("raftsim", "nomad", "consul", "vault", "etcd")
# Hypothesis favors the first choices, and almost any step stops a cluster of one or two voters.
VOTER_COUNTS = st.sampled_from([5, 7, 3, 6, 4, 2, 1])


def can_commit(voters: set[str], up: set[str]) -> bool:
    """Return whether some group of running voters outnumbers all the other voters."""
    running = sorted(voters & up)
    groups = (set(group) for size in range(len(running) + 1) for group in combinations(running, size))
    return any(len(group) > len(voters - group) for group in groups)


def brute_force_tolerance(voters: set[str], up: set[str]) -> int:
    """Try every set of failures, and return the size up to which all of them are survived, or -1."""
    for size in range(len(up) + 1):
        if not all(can_commit(voters, up - set(failed)) for failed in combinations(up, size)):
            return size - 1
    raise AssertionError


@dataclass
class Reference:
    """A cluster in which every step takes effect immediately."""

    voters: set[str]
    up: set[str]
    steps: list[str] = field(default_factory=list)
    tolerances: list[int] = field(default_factory=list)

    def options(self) -> list[tuple[str, str]]:
        stops = [("stop", name) for name in sorted(self.voters & self.up)]
        repairs = [(verb, name) for name in sorted(self.voters - self.up) for verb in ("start", "remove")]
        leaves = [("leave", name) for name in sorted(self.voters & self.up) if len(self.voters) > 1]
        return [*stops, *repairs, *leaves, ("add", f"new{len(self.steps)}")]

    def take(self, verb: str, name: str) -> None:
        if verb == "add":
            self._record(f"add {name}")
            verb = "promote"
        self.up = self.up | {name} if verb in ("start", "promote") else self.up - {name}
        self.voters = self.voters - {name} if verb in ("remove", "leave") else self.voters | {name}
        self._record(f"{verb} {name}")

    def _record(self, step: str) -> None:
        self.steps.append(step)
        self.tolerances.append(brute_force_tolerance(self.voters, self.up))


@given(st.sampled_from(PRODUCTS), VOTER_COUNTS, st.data())
def test_tolerance_matches_brute_force(product: str, size: int, data: st.DataObject) -> None:
    names = {f"n{number}" for number in range(1, size + 1)}
    reference = Reference(set(names), set(names), tolerances=[brute_force_tolerance(names, names)])
    for _ in range(data.draw(st.integers(1, 6))):
        if reference.tolerances[-1] >= 0 and len(reference.voters) < 9:
            reference.take(*data.draw(st.sampled_from(reference.options())))
    result = forecast_plan(plan(model(product, size), "; ".join(reference.steps)))
    predicted = [max(-1, prediction.lowest.tolerance) for prediction in result.predictions]
    expected = reference.tolerances[: len(predicted)]
    if product == "consul":  # autopilot may remove a stopped voter while a promotion takes its time
        assert all(forecast_value <= true_value for forecast_value, true_value in zip(predicted, expected, strict=True))
    else:
        assert predicted == expected
    if result.outcome == "safe":
        assert min(reference.tolerances) > 0
    elif not result.rejected and product != "consul":
        assert result.outcome == ("outage" if min(reference.tolerances) < 0 else "no-fault-tolerance")


@given(st.sampled_from(PRODUCTS), VOTER_COUNTS, st.integers(0, 2), st.integers(1, 4))
def test_selector_assumes_worst_choice(product: str, voters: int, non_voters: int, stops: int) -> None:
    roles = {f"n{voters + number + 1}": {"voter": False} for number in range(non_voters)}
    start = initial_state(plan(model(product, voters + non_voters, "", **roles), "stop n1").cluster)
    step: Step = {"stop": "any"}
    stops = min(stops, len(start.members))
    result = forecast(start, [Stage(None), *[Stage(step)] * stops])
    choices = combinations(start.members, stops)
    worst = min(brute_force_tolerance(set(start.voters), set(start.members) - set(choice)) for choice in choices)
    assert max(-1, result.predictions[-1].lowest.tolerance) == worst


@given(st.lists(st.sampled_from((True, False, "unknown")), min_size=1, max_size=6))
def test_unknown_states_matter_exactly_if_they_can_change_the_outcome(states: list[bool | str]) -> None:
    nodes = {f"n{number}": {"up": state} for number, state in enumerate(states, 2)}
    checked = plan(model("vault", len(states) + 1, "", **nodes), "stop n1")
    unknown = [name for name, node in nodes.items() if node["up"] == "unknown"]
    up = {name for name, node in nodes.items() if node["up"]}
    outcomes = {
        min(1, brute_force_tolerance({"n1", *nodes}, up - set(down)))
        for size in range(len(unknown) + 1)
        for down in combinations(unknown, size)
    }
    assert bool(list(missing_facts(checked, forecast_plan(checked)))) == (len(outcomes) > 1)


@pytest.mark.parametrize(
    ("product", "count", "do", "outcome"),
    [
        ("vault", 3, "add x; stop x", "no-fault-tolerance"),  # x may already be a voter
        ("etcd", 3, "add x; stop x", "safe"),
        ("nomad", 3, "add x; leave n2", "no-fault-tolerance"),  # x may not be a voter yet
        ("nomad", 3, "add x; wait 20s; leave n2", "safe"),
        ("consul", 5, "restart n2 n3", "safe"),
        ("consul", 5, "stop n2; wait 10s; start n2; restart n3", "no-fault-tolerance"),  # n2 may have been removed
        ("consul", 5, "stop n2; wait 10s; start n2; promote n2; restart n3", "safe"),
        ("nomad", 5, "stop n2; wait 10s; start n2; restart n3", "safe"),
        ("nomad", 5, "stop n2; stop n3; wait 45s; stop n4", "outage"),  # they may not have been removed yet
        ("nomad", 5, "stop n2; stop n3; wait 60s; stop n4", "outage"),  # Real removals have taken 77 s.
        ("nomad", 5, "stop n2; stop n3; wait 100s; stop n4", "no-fault-tolerance"),
        ("nomad", 5, "restart leader; restart leader; restart follower", "safe"),
    ],
)
def test_outcome_assumes_worst_timing(product: str, count: int, do: str, outcome: str) -> None:
    assert forecast_plan(plan(model(product, count), do)).outcome == outcome


@pytest.mark.parametrize(
    ("version", "is_rejected"),
    [("3.4.23", True), ("3.5.29", True), ("3.5.30", False), ("3.6.10", True), ("3.6.11", False), ("3.7.0", False)],
)
def test_newer_etcd_adds_a_member_while_another_is_down(version: str, *, is_rejected: bool) -> None:
    assert bool(forecast_plan(plan(model("etcd", 5, version, n5={"up": False}), "add x")).rejected) == is_rejected
    assert forecast_plan(plan(model("etcd", 3, version, n3={"up": False}), "add x")).rejected
