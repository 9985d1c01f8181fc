"""The swarm checks autopilot's removals when they're appended, and not only when they're requested."""

from collections import Counter

import pytest

from raftsim.bughunt.swarm.autopilot_checks import AutopilotChecks
from raftsim.bughunt.swarm.final_repair import elected
from raftsim.check.violation import InvariantViolated
from raftsim.server.autopilot import Autopilot
from raftsim.server.requests import REFUSED, ChangeMembership
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import members
from raftsim.storm.run_setup import Setup
from tests.sim.scenes import followers


def return_during_removal():
    setup = Setup(autopilot=True, dead_after_s=5)
    world = World(3, seed=1, node_settings=setup.node_settings)
    AutopilotChecks(world, setup, Counter())
    router = world.hosts[elected(world)].node.router
    returning, needed = followers(world)
    world.pause(returning)
    world.run(1)
    assert world.run_until(lambda: bool(router.jobs.open), 10)
    world.pause(needed)
    world.resume(returning)
    world.run(0.3)
    world.resume(needed)
    world.run(1)
    return world


def test_correct_autopilot_passes():
    assert len(members(return_during_removal())) == 3


def test_outdated_removal_is_detected(monkeypatch):
    monkeypatch.setattr(Autopilot, "_is_justified", lambda *_: True)
    with pytest.raises(InvariantViolated, match="which responded in the last"):
        return_during_removal()


def test_empty_request_is_not_mistaken_for_a_change_by_autopilot():
    setup = Setup(pings=True, autopilot=True)
    world = World(3, seed=1, node_settings=setup.node_settings)
    AutopilotChecks(world, setup, Counter())
    assert world.request(elected(world), ChangeMembership(())).kind == REFUSED
