"""Which steps of a plan may replace the leader, depending on the results of earlier elections."""

import pytest

from raftsim.ops.plan.forecast import forecast_plan
from raftsim.ops.plan.leader_changes import uncertain_leader_changes
from tests.ops.plan.plans import model, plan


@pytest.mark.parametrize(
    ("product", "leader", "do", "numbers"),
    [
        ("nomad", "n1", "restart n2; restart n3; restart n1", []),
        ("nomad", "n1", "restart n1; restart n2; restart n3", [3, 5]),
        ("nomad", "n1", "restart n1; restart n1", []),
        ("nomad", "n1", "restart n1; transfer n1; restart n2", [3]),
        ("nomad", "n1", "stop follower; stop n1", []),
        ("vault", "n1", "transfer n2; stop n1", []),
        ("vault", "n1", "transfer n2; stop n3", [2]),
        ("nomad", "", "stop n2; remove n2", [1]),
        ("nomad", "", "leave n2", [1]),
        ("nomad", "", "stop follower", []),
        ("nomad", "", "add n6", []),
    ],
)
def test_step_on_possible_leader_is_uncertain(product, leader, do, numbers):
    head = model(product, 5)
    if not leader:
        del head["cluster"]["leader"]
    predictions = forecast_plan(plan(head, do)).predictions
    assert list(uncertain_leader_changes(leader, predictions)) == numbers
