"""Each check of the swarm's catch-up on a slow link detects the flow control bug that it's meant for."""

from dataclasses import replace
from random import Random

import pytest

from raftsim.bughunt.swarm.final_repair import elected
from raftsim.bughunt.swarm.slow_catch_up import catch_up_on_slow_link
from raftsim.check.violation import InvariantViolated
from raftsim.server.requests import OK, RemovePeer
from raftsim.sim.world import World
from raftsim.storm.run_setup import Setup
from tests.sim.scenes import followers

SETUP = Setup(snapshot_threshold_entries=10, trailing_entries=0)


def run_seeds():
    worlds = [World(3, seed=seed, node_settings=SETUP.node_settings) for seed in range(12)]
    return [catch_up_on_slow_link(world, SETUP, Random(world.seed), ()) for world in worlds]


def is_overdue(progress):
    inflight = progress.window.inflight
    return bool(inflight) and progress.heartbeat_sent - inflight[0].sent_at > 0.5


def test_correct_servers_pass():
    assert all(run_seeds())


@pytest.mark.parametrize("pre_vote", [False, True])
def test_removed_servers_do_not_cause_a_false_alarm(pre_vote):
    setup = replace(SETUP, pre_vote=pre_vote)
    for seed in range(12):
        world = World(5, seed=seed, settings=setup.settings, node_settings=setup.node_settings)
        elected(world)
        for name in followers(world)[:2]:
            world.crash(name)
            assert world.request(elected(world), RemovePeer(id=world.ids[name])).kind == OK
            world.run(5)
            world.restart(name)
        assert catch_up_on_slow_link(world, setup, Random(seed), ())
        assert len(world.alive) == 5


@pytest.mark.parametrize(
    ("target", "bug", "problem"),
    [
        ("server.urgent_heartbeats.UrgentHeartbeats.tick", lambda *_: None, "stepped down"),
        ("raft.snapshot_transfer._lost_chunk", is_overdue, "the leader sent"),
        ("raft.snapshot_transfer.send_chunk", lambda *_: None, "hadn't caught up"),
    ],
)
def test_bug_is_detected(monkeypatch, target, bug, problem):
    monkeypatch.setattr(f"raftsim.{target}", bug)
    with pytest.raises(InvariantViolated, match=problem):
        run_seeds()
