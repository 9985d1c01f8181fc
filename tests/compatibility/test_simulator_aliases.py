"""The simulator, the swarm, and `Cluster` keep the names that earlier releases gave them."""

from __future__ import annotations

import pytest

from raftsim.bughunt.swarm import final_repair, swarm_run
from raftsim.scenario import Cluster
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import Report
from raftsim.server.requests import OK, Query
from raftsim.sim.world import World


def test_ask_and_reach() -> None:
    world = World(3)
    leader = final_repair.elected(world)
    calls = []
    world.reach(leader, act=lambda: calls.append(leader))
    assert world.ask(leader, Query(("get", "default", "x")), within_s=1).kind == OK
    assert calls == [leader]


def test_judges_judged_and_life() -> None:
    assert World(1, judges=False).checkers is None
    world = World(1, judges=True)
    assert world.judges is world.checkers is not None
    assert world.judged is world.first_checked
    assert world.hosts["n1"].life == world.hosts["n1"].incarnation == 1


@pytest.mark.parametrize("keyword", ["knows_peers", "told"])
@pytest.mark.parametrize("knows_peers", [True, False])
def test_told_is_knows_peers(keyword: str, knows_peers: bool) -> None:
    world = World(3, raft_protocol=3)
    final_repair.elected(world)
    for name in world.names:
        world.crash(name)
    for name in world.names:
        world.readdress(name, **{keyword: knows_peers})
    assert world.run_until(lambda: world.leader() is not None, 10) == knows_peers


@pytest.mark.parametrize("keyword", ["on_output", "tell"])
def test_tell_is_on_output(keyword: str) -> None:
    lines: list[Line] = []
    Cluster.simulated(**{keyword: lines.append}).stop("n1")
    assert "stop" in [line.verb for line in lines]


def test_swarm_names() -> None:
    assert final_repair.settle is final_repair.heal_and_verify
    result = swarm_run.play(1, 0.1)
    assert isinstance(result, swarm_run.Ending)
    assert result.drawn["weather"]["type"] == "Weather"
    assert result.drawn["steadiness"]["type"] == "Steadiness"


def test_felt_is_effect_count() -> None:
    report = Report("name", "file", 1, faults=[("crash n1", 2)])
    assert report.plain()["faults"] == [{"fault": "crash n1", "effect_count": 2, "felt": 2}]
