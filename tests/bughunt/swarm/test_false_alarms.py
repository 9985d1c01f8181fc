"""Situations in which a correct cluster recovers slowly or not at all, which the swarm must not report as bugs."""

from itertools import chain, repeat
from random import Random
from unittest.mock import DEFAULT, Mock

import pytest

from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.bughunt.swarm import change_faults, final_repair
from raftsim.bughunt.swarm.change_faults import ChangeFaults
from raftsim.bughunt.swarm.client_requests import put
from raftsim.bughunt.swarm.final_repair import ELECT_S, converge, elected
from raftsim.bughunt.swarm.losses import Losses
from raftsim.bughunt.swarm.swarm_run import Execution
from raftsim.faults.kinds.links import CutLinks
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, REFUSED, TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.cluster_queries import members


def world_with_slow_snapshots():
    tiny_chunks = NodeSettings(snapshot_threshold_entries=5, trailing_entries=0, snapshot_chunk_bytes=4)
    world = World(3, seed=1, node_settings=tiny_chunks, network=NetworkModel(Uniform(0.05, 0.05)))
    converge(world)
    return world


def write_past_a_snapshot(world):
    for number in range(12):
        assert world.request(elected(world), put(f"key/{number}", Random(number).randbytes(300).hex())).kind == OK
    world.run(1)


@pytest.mark.parametrize("pre_vote", [True, False])
def test_broken_server_only_keeps_a_link_with_pre_vote(pre_vote):
    """Otherwise, it could keep deposing the leader through that peer."""
    steps = (Step(1, 1.0, "stay_broken", {"servers": ["n4"]}),)
    cut_sizes = set()
    for seed in range(8):
        execution = Execution(RunPlan("protocol", seed, 1.0, {"servers": 4, "pre_vote": pre_vote}, steps), (), None)
        assert execution.result().verdict == "pass"
        cut_sizes.update(len(row.fault.targets) for row in execution.world.faults.of(CutLinks))
    assert cut_sizes == ({4, 6} if pre_vote else {6})


def test_server_may_reject_a_request_while_it_receives_a_snapshot():
    world = world_with_slow_snapshots()
    name = members(world)[0]
    world.crash(name)
    write_past_a_snapshot(world)
    world.restart(name)
    assert world.run_until(lambda: world.hosts[name].node.raft.incoming is not None, 5)
    outcomes = chain([Mock(kind=REFUSED)], repeat(DEFAULT))
    world.request = Mock(wraps=world.request, side_effect=outcomes)
    final_repair.serve(world)


def test_change_with_a_lost_disk_may_take_longer_than_an_election(monkeypatch):
    """A voter may need that time to receive a snapshot."""
    world = World(3, seed=1)
    losses = Losses(world, 1.0)
    converge(world)
    losses.wipe = Mock(wraps=losses.wipe)
    monkeypatch.setattr(change_faults, "settled", lambda _: not losses.wipe.called or world.now > 3 * ELECT_S)
    ChangeFaults(world, Settings(), losses, Random(1)).change_with_loss(elected(world), loss_first=True, isolated=False)
    assert world.now > 3 * ELECT_S


def test_no_disk_is_lost_in_a_change_if_an_earlier_election_deposes_the_leader():
    world = World(3, seed=1)
    losses = Losses(world, 1.0)
    converge(world)
    leader = elected(world)
    losses.wipe = Mock()
    world.submit(leader, TransferLeadership())
    ChangeFaults(world, Settings(), losses, Random(1)).change_with_loss(leader, loss_first=True, isolated=False)
    assert world.leader() != leader
    losses.wipe.assert_not_called()
