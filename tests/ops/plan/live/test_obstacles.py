"""When a plan can't be rehearsed."""

import pytest

from raftsim.ops.plan.live.obstacles import obstacle
from raftsim.ops.plan.runbook import runbook_steps
from tests.ops.plan.live.models import installed, model, plan_for

ONE_DOWN = {5: {"up": False}}


@pytest.mark.parametrize(
    ("head", "do", "version", "reason"),
    [
        (model("etcd", 5, version="3.6.14"), "restart n2", "3.4.23", ""),
        (model("etcd", 5, ONE_DOWN, version="3.6.14"), "add n6", "3.4.23", "differently than etcd 3.6.14"),
        (model("consul", 5, version="1.7.3"), "restart n2", "1.7.3", ""),
        (model("consul", 5), "restart n2", "1.7.3", "Set 'version'"),
        (model("nomad", 5, version="1.8.0"), "transfer n2", "1.6.3", "differently than Nomad 1.8.0"),
        (model("nomad", 5, nodes=5), "stop n2; remove n2", "1.11.3", "step 2 must be done by hand"),
        (model("nomad", 5, autopilot={"min_quorum": 5}), "restart n2", "1.11.3", ""),
        (model("nomad", 5, autopilot={"min_quorum": 5}), "stop n2; wait 70s", "1.11.3", "autopilot settings"),
        (model("nomad", 5, membership="unknown"), "restart n2", "1.11.3", "doesn't list all"),
    ],
)
def test_obstacle(head, do, version, reason):
    plan = plan_for(head, do)
    result = obstacle(plan, runbook_steps(plan), installed(head["cluster"]["product"], version))
    assert reason in result
    assert bool(result) == bool(reason)
