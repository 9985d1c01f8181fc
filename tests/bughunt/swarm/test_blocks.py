"""A blocked cluster is excused only if the failed server had confirmed the change."""

import json

import pytest

from raftsim.bughunt.swarm import closing_phases, swarm_run
from raftsim.bughunt.swarm.blocks import Block, find_block
from raftsim.bughunt.swarm.change_faults import start_change
from raftsim.bughunt.swarm.final_repair import elected, repair
from raftsim.bughunt.swarm.losses import Losses
from raftsim.bughunt.sweep import sweep_output
from raftsim.bughunt.sweep.subjects import Swarm
from raftsim.bughunt.sweep.tally import Tally
from raftsim.cli.main import main
from raftsim.raft import membership
from raftsim.raft.roles import REMOVE
from raftsim.raft.settings import Settings
from raftsim.server.requests import RemovePeer, TransferLeadership
from raftsim.sim.world import World
from raftsim.storm.change_history import expected_state
from raftsim.storm.cluster_queries import converged
from raftsim.storm.fault_mix import FaultMix
from tests.sim.scenes import changes, followers


def three_servers(settings=None):
    world = World(3, seed=1, settings=settings)
    losses = Losses(world, 1.0)
    assert world.run_until(lambda: converged(world), 10)
    return world, losses, elected(world), *followers(world)


def start_removal_and_crash(world, leader, peer):
    world.isolate(leader)
    world.submit(leader, changes(world, **{peer: REMOVE}))
    world.run(0.05)
    world.crash(leader)


def block_after_repair(world, losses):
    repair(world, losses.dead, losses.corrupt)
    block = find_block(world, losses)
    assert (block is None) == (world.leader() is not None)
    return block


@pytest.mark.parametrize("lose", [Losses.kill_permanently, Losses.wipe])
def test_block_is_unavoidable_if_failure_follows_confirmation(lose):
    world, losses, leader, lost, healthy = three_servers()
    start_change(world, leader, changes(world, **{healthy: REMOVE}))
    lose(losses, lost)
    world.run(0.05)
    world.crash(leader)
    block = block_after_repair(world, losses)
    assert block.unavoidable
    assert block.started == block.lost_voters[lost]


@pytest.mark.parametrize("lose", [Losses.kill_permanently, Losses.wipe])
@pytest.mark.parametrize("unnoticed_s", [0, 0.3])
@pytest.mark.parametrize("selector", ["id", "address"])
def test_block_is_avoidable_if_change_is_unconfirmed(lose, unnoticed_s, selector):
    world, losses, leader, lost, healthy = three_servers(Settings(confirm_changes=False))
    world.run(1)
    lose(losses, lost)
    world.run(unnoticed_s)
    start_change(world, leader, RemovePeer(**{selector: getattr(world.hosts[healthy].info, selector)}))
    world.run(0.05)
    world.crash(leader)
    assert not block_after_repair(world, losses).unavoidable


@pytest.mark.parametrize("lose", [Losses.kill_permanently, Losses.wipe])
def test_block_is_avoidable_if_failure_was_detectable(lose, monkeypatch):
    monkeypatch.setattr(membership, "_check_quorum", lambda *_: None)
    world, losses, leader, lost, healthy = three_servers()
    lose(losses, lost)
    world.run(1.1)
    start_removal_and_crash(world, leader, healthy)
    assert not block_after_repair(world, losses).unavoidable


@pytest.mark.parametrize("check_quorum", [True, False])
def test_block_is_avoidable_if_leader_skips_rollback(check_quorum, monkeypatch):
    monkeypatch.setattr(membership, "roll_back_change", lambda *_: None)
    world, losses, leader, dead, healthy = three_servers(Settings(check_quorum=check_quorum))
    start_change(world, leader, changes(world, **{healthy: REMOVE}))
    losses.kill_permanently(dead)
    repair(world, losses.dead, losses.corrupt)
    assert not find_block(world, losses).unavoidable


def test_block_is_avoidable_if_leader_transfers_before_rollback(monkeypatch):
    monkeypatch.setattr(membership, "may_need_rollback", lambda _: False)
    world, losses, leader, dead, healthy = three_servers()
    start_change(world, leader, changes(world, **{leader: REMOVE}))
    losses.kill_permanently(dead)
    world.submit(leader, TransferLeadership(id=world.ids[healthy]))
    assert not block_after_repair(world, losses).unavoidable


def test_quorum_loss_is_not_an_unavoidable_block():
    world, losses, _, *others = three_servers()
    for name in others:
        losses.kill_permanently(name)
    block = block_after_repair(world, losses)
    assert not block.unavoidable
    assert "initial configuration" in str(block)


def test_rolled_back_change_does_not_block():
    world, losses, leader, dead, healthy = three_servers()
    start_change(world, leader, changes(world, **{healthy: REMOVE}))
    losses.kill_permanently(dead)
    assert block_after_repair(world, losses) is None


@pytest.mark.parametrize(("unavoidable", "verdict"), [(True, "blocked"), (False, "violated")])
def test_blocked_run_verdict(unavoidable, verdict, monkeypatch):
    monkeypatch.setattr(closing_phases, "find_block", lambda *_: Block(2.0, {"n3": 1.5}, unavoidable))
    seed = next(seed for seed in range(100) if not FaultMix.draw(seed).partial_repair)
    result = swarm_run.run(seed, 1.0)
    assert result.verdict == verdict
    assert all(detail in result.text for detail in ("2.000 s", "n3", "1.500 s"))


def test_sweep_counts_blocked_seeds_separately(monkeypatch):
    blocked = swarm_run.RunResult("blocked", "unavoidable block", "no server can be elected", {}, {}, 0, 0, 0.0, "")
    monkeypatch.setattr(swarm_run, "execute", lambda *_, **__: blocked)
    tally = Tally()
    tally.add(Swarm().run(7))
    resumed = Tally.from_plain(json.loads(json.dumps(tally.plain())))
    result = sweep_output.plain(Swarm(), range(7, 8), resumed, 0.0)
    assert [result[key] for key in ("passed", "failed", "vacuous", "blocked")] == [0, 0, 0, 1]
    assert (result["blocked_seeds"], result["failures"]) == ([7], [])
    assert "<skipped " in sweep_output.junit([(Swarm(), resumed)], 0.0)


def test_fully_blocked_sweep_does_not_report_pass(monkeypatch, capsys, tmp_path):
    blocked = swarm_run.RunResult("blocked", "unavoidable block", "no server can be elected", {}, {}, 0, 0, 0.0, "")
    monkeypatch.setattr(swarm_run, "execute", lambda *_, **__: blocked)
    page = tmp_path / "sweep.html"
    main(["sweep", "swarm", "-seeds=7..7", "-j=1", f"-dir={tmp_path / 'sweep'}", f"-report={page}"])
    assert "BLOCKED  swarm: 0 of 1 seed passed" in capsys.readouterr().out
    assert "BLOCKED swarm" in page.read_text()


def test_wiped_voters_demotion_counts_only_replies_from_after_its_return():
    world = World(5, seed=1)
    losses = Losses(world, 1.0)
    assert world.run_until(lambda: converged(world), 10)
    leader = elected(world)
    wiped, silent, *_ = followers(world)
    world.wipe(wiped)
    world.crash(silent)
    world.run(0.2)
    world.restart(wiped)
    assert world.run_until(lambda: world.hosts[leader].node.raft.config.returning, 10)
    log = expected_state(world).node(leader).log
    confirmed_by = losses.history.start_at(log, log.last).confirmed_by
    assert confirmed_by == {world.ids[name] for name in world.names if name not in (wiped, silent)}
