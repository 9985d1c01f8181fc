"""Planted bugs of membership changes."""

from __future__ import annotations

from random import Random
from typing import Final

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_trap
from raftsim.bughunt.swarm.change_faults import ChangeFaults, remove_peer
from raftsim.bughunt.swarm.final_repair import CONVERGENCE, converge, demand, elected, leading, put
from raftsim.bughunt.swarm.losses import Losses
from raftsim.raft import commitment, config, election, membership, replication
from raftsim.raft.config import LEARNER, REMOVE, VOTER
from raftsim.raft.progress import Progress
from raftsim.raft.settings import Settings
from raftsim.raft.state import RaftState
from raftsim.scenario.steps.run_report import LIVENESS
from raftsim.server.compaction import Compaction
from raftsim.server.faults.link_model import Match
from raftsim.server.membership import MembershipRequests
from raftsim.server.ports import NodeSettings
from raftsim.server.requests import OK, ChangeMembership, RemovePeer, TransferLeadership
from raftsim.sim.network import Hold
from raftsim.sim.simulation import PendingOutcome
from raftsim.sim.world import World

# Traps for bugs of membership changes, as functions that run a simulation.

SOON_S: Final = 20.0


def learners_alone_follow(seed: int) -> None:
    """The non-voters n4 and n5 hold an entry that no voter except the leader holds. It is not committed."""
    world, leader, old = with_two_learners(seed)
    unsent = appends(world, leader, old)
    pending = world.submit(leader, put("key", "value"))
    world.run(0.1)
    assert unsent.caught
    assert pending.outcome is None
    unsent.deliver()
    converge(world)


def two_at_once(seed: int) -> None:
    """An operator requests two removals at the same time. The second waits until the first is committed."""
    world = World(5, seed=seed)
    leader = elected(world)
    converge(world)
    gone = others(world, leader)[:2]
    asked = [submit(world, leader, **{name: REMOVE}) for name in gone]
    world.run(2)
    assert [pending.outcome and pending.outcome.kind for pending in asked] == [OK, OK]
    converge(world)


def the_new_half_alone_follows(seed: int) -> None:
    """A change replaces the followers of a leader by n4 and n5, and the old followers do not receive its entry."""
    world, leader, old = with_two_learners(seed)
    unsent = appends(world, leader, old)
    exchange(world, leader, old)
    world.run(0.1)
    assert unsent.caught
    assert leading(world).config.joint
    unsent.deliver()
    world.run(1)
    converge(world)


def the_new_half_alone_elects(seed: int) -> None:
    """The same; then the leader crashes. n4 and n5 are a majority of the new half and have no vote in the old one."""
    world, leader, old = with_two_learners(seed)
    world.partition([[leader, "n4", "n5"], *([name] for name in old)])
    exchange(world, leader, old)
    world.run(0.1)
    assert leading(world).config.joint
    world.crash(leader)
    world.run(5)
    world.heal()
    world.restart(leader)
    world.run(1)
    converge(world)


def one_of_two_removes_itself(seed: int) -> None:
    """The leader of two servers is removed, and crashes before the other server has the entry. Only the removed server
    can be elected, since its log is longer. It sends the entry to the other one and leaves."""
    world = World(2, seed=seed)
    leader = elected(world)
    converge(world)
    (other,) = others(world, leader)
    unsent = appends(world, leader, [other])
    submit(world, leader, **{leader: REMOVE})
    world.run(0.05)
    assert unsent.caught
    world.crash(leader)
    unsent.drop()
    world.restart(leader)
    left = world.run_until(lambda: world.leader() == other, SOON_S)
    demand(world, left, LIVENESS, f"{other} is not elected within {SOON_S:.0f} s")


def a_change_is_cut_off_again(seed: int) -> None:
    """An isolated leader begins a change. When it is reachable again, another leader replaces that entry."""
    world, old = change_in_vain(World(3, seed=seed))
    world.heal()
    world.run(1)
    converge(world)
    assert old in world.alive


def a_change_is_replaced_by_a_snapshot(seed: int) -> None:
    """The same, but the entries that it lacks are compacted, so a snapshot replaces its log."""
    few = NodeSettings(snapshot_threshold_entries=5, trailing_entries=0)
    world, old = change_in_vain(World(3, seed=seed, node_settings=few))
    for number in range(20):
        assert world.ask(elected(world), put("key", str(number))).kind == OK
    world.run(0.2)
    assert leading(world).log.base_index > 5
    world.heal()
    world.run(1)
    converge(world)
    assert old in world.alive


def a_snapshot_before_a_change(seed: int) -> None:
    """A snapshot is due at entry 4. The leader's log has a membership change after it, which no other server has."""
    few = NodeSettings(snapshot_threshold_entries=4)
    world = World(3, seed=seed, settings=Settings(max_append_entries=1), node_settings=few)
    leader = elected(world)
    assert world.ask(leader, put("key", "third")).kind == OK
    change = world.hold(Match(kinds={"append"}, src={world.ids[leader]}, index=lambda index: index > 4))
    world.submit(leader, put("key", "fourth"))
    submit(world, leader, **{others(world, leader)[0]: REMOVE})
    world.run(0.1)
    assert change.caught
    assert leading(world).snapshot is not None
    change.deliver()
    converge(world)


# helpers


def with_two_learners(seed: int) -> tuple[World, str, list[str]]:
    """Three voters and the non-voters n4 and n5. Returns the world, the leader and its voting followers."""
    world = World(3, seed=seed)
    leader = elected(world)
    old = others(world, leader)
    for name in ("n4", "n5"):
        world.add(name)
        pending = submit(world, leader, **{name: LEARNER})
        assert world.run_until(lambda pending=pending: pending.outcome is not None, 5)  # type: ignore[misc]
    world.run(2)  # they catch up
    converge(world)
    return world, leader, old


def change_in_vain(world: World) -> tuple[World, str]:
    """An isolated leader begins to remove a server, and another one is elected. Returns the first one too."""
    old = elected(world)
    converge(world)
    world.isolate(old)
    submit(world, old, **{others(world, old)[0]: REMOVE})
    assert world.run_until(lambda: world.leader() not in {None, old}, 10)
    return world, old


def exchange(world: World, leader: str, old: list[str]) -> None:
    """Replace the followers `old` by n4 and n5, which takes joint consensus."""
    submit(world, leader, **dict.fromkeys(old, REMOVE), n4=VOTER, n5=VOTER)


def submit(world: World, leader: str, **ops: str) -> PendingOutcome:
    """Request these changes together, by name of the server."""
    changes = [(op, world.ids[name], world.hosts[name].info.address) for name, op in ops.items()]
    return world.submit(leader, ChangeMembership(tuple(changes)))


def appends(world: World, leader: str, followers: list[str]) -> Hold:
    """Hold all Appends with entries from the leader to these followers."""
    ids = {world.ids[name] for name in followers}
    return world.hold(Match(kinds={"append"}, src={world.ids[leader]}, dst=ids))


def _queue_changes_only_if(condition: str) -> None:
    """Weaken the server's check, which keeps a membership request from the protocol until a change may start."""
    edit(MembershipRequests, "change", ("not self._raft.open_to_change", f"self._raft.transfer_target or {condition}"))


def others(world: World, leader: str) -> list[str]:
    return [name for name in world.names if name != leader]


@with_trap(learners_alone_follow)
@mutant("B31", "the copies of non-voters count", needs=("membership", "hold"), judge="commit quorum")
def learners_count() -> None:
    """A leader counts the copies of all members, not only those of voters. It commits an entry that only it and
    non-voters have. The voters can then elect a leader without that entry.

    Source: Dissertation section 4.2.1 (non-voting members); camunda#57387
    """
    edit(config, "committed_index", ("_majority_ack(voters, acks)", "_majority_ack({*voters, *acks}, acks)"))


@mutant(
    "B54",
    "a membership change before the first commit of the term",
    needs=("membership",),
    judge="configuration safety",
)
def early_change() -> None:
    """A new leader starts a membership change at once. An unfinished change of an earlier leader may still be in the
    logs of other servers. The majorities of the two changes need not have a server in common.

    Source: Ongaro, raft-dev 2015 (bug in single-server membership changes); copycat#23, braft#182, AxonIQ#120,
    openraft#2051
    """
    edit(membership, "_require_no_change_in_flight", ("if not raft.ready:", "if False:"))
    edit(membership, "_silent", ("progress.incarnation is None or ", ""))
    _queue_changes_only_if("self._raft.config_index > self._raft.commit or self._raft.config.joint")


@with_trap(two_at_once)
@mutant("B55", "two membership changes in flight", needs=("membership",), judge="configuration safety")
def two_changes() -> None:
    """A leader starts a change before the previous one is committed. Each change alone moves one vote, both together
    move two, so the old and the new majority may not have a server in common.

    Source: Dissertation section 4.1; hashicorp/raft#84, etcd pendingConfIndex
    """
    edit(
        membership,
        "_require_no_change_in_flight",
        ("if raft.config_index > raft.commit or raft.config.joint:", "if False:"),
    )
    _queue_changes_only_if("not self._raft.ready")


@with_trap(the_new_half_alone_follows)
@mutant(
    "B56", "a joint configuration commits by its new half alone", needs=("membership", "hold"), judge="commit quorum"
)
def joint_commit_by_one_half() -> None:
    """In a joint configuration a leader needs only a majority of the new voters. The old voters may not know of the
    change yet, and can elect another leader without the committed entries.

    Source: Raft section 6; openraft 6c0ccaf3
    """
    edit(config, "committed_index", ("incoming if leaving is None else min(incoming, leaving)", "incoming"))


@with_trap(the_new_half_alone_elects)
@mutant(
    "B56",
    "a joint configuration elects by its new half alone",
    needs=("membership", "partition", "crash"),
    judge="voters only",
)
def joint_election_by_one_half() -> None:
    """In a joint configuration a candidate needs only a majority of the new voters. The old voters may elect another
    leader at the same time.

    Source: Raft section 6; openraft 6c0ccaf3
    """
    edit(config, "vote_result", ("_majority_vote(outgoing or (), votes)", ""))


@mutant("B58", "a leader that is removed counts itself", needs=("membership", "clog"), judge="commit quorum")
def removed_leader_counts_itself() -> None:
    """A leader counts its own copy of the entry that removes it, although it is no voter in the new configuration. The
    removal is committed when less than a majority of the remaining voters has it.

    Source: Dissertation section 4.2.2; hashicorp/raft#79, #81, camunda#15232, RedisLabs/raft#13, NuRaft#92
    """
    edit(commitment, "advance_commit", ("committed_index(config.voters,", "committed_index({*config.voters, raft.id},"))
    replace(config, "can_be_majority", lambda *_: True)


@with_trap(one_of_two_removes_itself)
@mutant(
    "B59", "a server that is about to be removed never stands", needs=("membership", "crash", "hold"), judge="liveness"
)
def leaving_server_never_stands() -> None:
    """A server that finds its own removal in its log never starts an election, even if the removal is not committed. If
    no other server has that entry, no other server can be elected either, because this log is the longest one.

    Source: Dissertation section 4.2.2 (the case of two servers); copycat#117, openraft 0023cff1, camunda#57390
    """
    edit(election, "on_timeout", ("in raft.configs", "in raft.configs[-1:]"))


@with_trap(a_change_is_cut_off_again)
@mutant(
    "B60",
    "a configuration stays when its entry is cut off",
    needs=("membership", "partition"),
    judge="configuration safety",
)
def config_not_rolled_back() -> None:
    """A server uses a new configuration as soon as it is in its log, and keeps it when another leader replaces that
    entry. It counts votes by a membership that was never committed.

    Source: Dissertation section 4.1; canonical/raft#250, #354, scylladb#31158, hashicorp/raft membership.md
    """
    edit(
        RaftState,
        "take_configs",
        ("changed = configs[-1][0] >= first_index", "changed = False"),
        ("while configs[-1][0] >= first_index:", "while False:"),
    )


@with_trap(a_change_is_replaced_by_a_snapshot)
@mutant(
    "B61",
    "a configuration stays when a snapshot replaces its entry",
    needs=("membership", "partition", "snapshot"),
    judge="configuration safety",
)
def config_survives_snapshot() -> None:
    """A server that installs a snapshot keeps its own configuration if that has a higher index, although the snapshot
    has replaced this part of the log. Two servers with different configurations may find majorities without a common
    server.

    Source: Raft section 7; openraft#1808
    """
    keep = "raft.configs if not later and raft.config_index > meta.config_index"
    edit(replication, "install_snapshot", ("raft.configs = [", f"raft.configs = {keep} else ["))


@with_trap(a_snapshot_before_a_change)
@mutant(
    "B62",
    "a snapshot with a configuration that is not committed",
    needs=("membership", "hold", "snapshot"),
    judge="snapshots are committed",
)
def snapshot_of_config_in_force() -> None:
    """A server saves a snapshot with its present configuration, whose entry may be behind the index of the snapshot. If
    that entry is replaced or the server restarts, the snapshot restores a membership that was never committed.

    Source: Raft section 7; canonical/raft#250, hashicorp/raft#617
    """
    edit(
        Compaction,
        "begin",
        ("raft.configs[0]", "raft.configs[-1]"),
        ("assert config_index <= applied, (config_index, applied)", ""),
    )


@mutant("B64", "a follower counts as lost until its first answer", needs=("delay",), judge="liveness")
def unheard_is_lost() -> None:
    """A new leader counts followers as lost before they had time to answer. If a round trip takes longer than the
    interval of heartbeats, every new leader steps down at its first quorum check.

    Source: Dissertation section 6.2; etcd confchange (RecentActive), TestAddNodeCheckQuorum
    """
    edit(Progress, "__post_init__", ("self.contact)", 'self.contact)\n    self.contact = float("-inf")'))


def removal_waits_through_a_partition(seed: int) -> None:
    """A removal waits for a dead follower. The leader is isolated, and crashes if it has started the change."""
    world = World(3, seed=seed, settings=Settings(check_quorum=False))
    leader = elected(world)
    dead, healthy = others(world, leader)
    world.run(1)
    world.crash(dead)
    world.run(3)
    config_index = leading(world).config_index
    world.submit(leader, RemovePeer(id=world.ids[healthy]))
    world.isolate(leader)
    if world.run_until(lambda: leading(world).config_index > config_index, 3):
        world.run(0.02)  # the entry becomes durable
    world.crash(leader)
    world.heal()
    world.restart(leader)
    has_leader = world.run_until(lambda: world.leader() is not None, SOON_S)
    demand(world, has_leader, CONVERGENCE, f"{leader} and {healthy} elect no leader without {dead}")


@with_trap(removal_waits_through_a_partition)
@mutant(
    "B65", "no check of a removal without a quorum", needs=("membership", "crash", "partition"), judge="convergence"
)
def removal_unchecked_without_quorum() -> None:
    """A leader rejects a removal that needs a silent server only while it has a quorum itself. A waiting removal gets
    through as soon as the healthy follower is late. If the leader then restarts, the cluster needs the dead server.

    Source: Raft dissertation section 4.2.1 (availability during membership changes)
    """
    skip_check = "if not election.has_quorum(raft, raft.config, now):\n        return\n    silent = "
    edit(membership, "_check_quorum", ("silent = ", skip_check))


def transfer_during_a_removal(seed: int) -> None:
    """A follower has just crashed. The leader starts its own removal and is asked to hand over."""
    world = World(3, seed=seed)
    leader = elected(world)
    dead, healthy = others(world, leader)
    world.run(1)
    world.crash(dead)
    submit(world, leader, **{leader: REMOVE})
    world.submit(leader, TransferLeadership(id=world.ids[healthy]))
    world.run(SOON_S)
    demand(world, world.leader() is not None, CONVERGENCE, f"{leader} and {healthy} elect no leader without {dead}")


@with_trap(transfer_during_a_removal)
@mutant(
    "B21", "a transfer before a change is committed", needs=("membership", "crash", "transfer"), judge="convergence"
)
def transfer_before_rollback() -> None:
    """A leader hands over while its membership change is uncommitted. If the change needs a server that has just
    failed, the target can't be elected, and no leader is left to roll the change back.

    Source: Raft dissertation sections 3.10 and 4.1
    """
    edit(membership, "send_timeout_now", (" or _may_need_rollback(raft)", ""))


def stall_during_a_removal(seed: int) -> None:
    """The leader's disk stalls for a while. A follower crashes, and the leader starts to remove the other one."""
    world = World(3, seed=seed)
    leader = elected(world)
    dead, healthy = others(world, leader)
    world.run(1)
    world.disk(leader).stall(1.5)
    world.submit(leader, put("key", "value"))
    world.run(0.5)
    world.crash(dead)
    submit(world, leader, **{healthy: REMOVE})
    world.run(SOON_S)
    demand(world, world.leader() is not None, CONVERGENCE, f"{leader} and {healthy} elect no leader without {dead}")


@with_trap(stall_during_a_removal)
@mutant(
    "B17",
    "a leader with a stalled disk keeps its change",
    needs=("membership", "crash", "disk stall"),
    judge="convergence",
)
def stall_without_rollback() -> None:
    """A leader resigns because its disk has stalled, and leaves its uncommitted membership change in the log. If the
    change needs a server that has just failed, no server can be elected, even after the disk has recovered.

    Source: Raft dissertation chapter 4 (a server uses the latest configuration in its log, committed or not)
    """
    edit(membership, "roll_back_change", ("election.disk_is_stalled(raft, now)", "False"))


def removal_repeated(seed: int) -> None:
    """A follower has just crashed. The removal of the other one is repeated before it is rolled back."""
    world = World(3, seed=seed)
    leader = elected(world)
    dead, healthy = others(world, leader)
    world.run(1)
    world.crash(dead)
    for _ in range(2):
        remove_peer(world, leader, healthy)
        world.run(0.25)
    world.run(10)


@with_trap(removal_repeated)
@mutant("B60", '"not found" from an uncommitted configuration', needs=("membership", "crash"), judge="service")
def not_found_before_commit() -> None:
    """A leader reports a peer as not found while the peer's removal is still uncommitted. A script that retries takes
    that for success, but the removal can still be rolled back.

    Source: Raft dissertation section 4.1 (a configuration takes effect before it is committed, and may be replaced)
    """
    is_absent = "isinstance(request, RemovePeer) and isinstance(named(self._raft.config, request), Outcome)"
    edit(
        MembershipRequests,
        "change",
        ("if not self._raft.open_to_change:", f"if not self._raft.open_to_change and not ({is_absent}):"),
        ("self._confirm(job)", "self._jobs.finish(job, changes)"),
    )


# Traps that bring about the swarm's faults during membership changes (swarm/change_faults.py).


def one_voter_left(seed: int) -> None:
    """The leader has a lease from the last voter, which restarts."""
    faults, leader = _faults(seed, 2, Settings(lease_reads=True, fast_failover=False))
    faults.leave_one_voter(leader)


def disk_lost(seed: int) -> None:
    """A follower loses its disk while the leader takes the vote of the other one away."""
    faults, leader = _faults(seed, 3, Settings())
    faults.change_after_loss(leader, isolated=False)


def disk_lost_while_isolated(seed: int) -> None:
    """The same, but the leader is isolated, so it sees neither the lost disk nor the healthy follower."""
    faults, leader = _faults(seed, 3, Settings())
    faults.change_after_loss(leader, isolated=True)


def majority_lost(seed: int) -> None:
    """Both followers lose their disks. The leader does not need them to stay in office."""
    faults, _ = _faults(seed, 3, Settings(check_quorum=False))
    faults.lose_majority()


def handed_over_twice(seed: int) -> None:
    """Two leaders in a row fail to hand over while the configuration is joint."""
    faults, leader = _faults(seed, 5, Settings(check_quorum=False))
    faults.hand_over_twice(leader)


def _faults(seed: int, nodes: int, settings: Settings) -> tuple[ChangeFaults, str]:
    world = World(nodes, seed=seed, settings=settings)
    leader = elected(world)
    world.run(1)
    losses = Losses(world, Random(seed), settings.election_timeout_max_s)
    return ChangeFaults(world, settings, losses, seed), leader
