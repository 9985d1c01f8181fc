"""Planted bugs of leadership transfer."""

from __future__ import annotations

from raftsim.bughunt.mutants.membership import handed_over_twice
from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_trap
from raftsim.bughunt.swarm.final_repair import demand, elected, get, put
from raftsim.raft import election, membership
from raftsim.raft.config import LEARNER
from raftsim.raft.raft import Raft
from raftsim.raft.settings import Settings
from raftsim.scenario.steps.run_report import LIVENESS
from raftsim.server.faults.link_model import Match
from raftsim.server.membership import MembershipRequests
from raftsim.server.requests import OK, ChangeMembership, TransferLeadership
from raftsim.sim.world import World

# Traps for bugs of leadership transfer, as functions that run a simulation.


def to_a_learner(seed: int) -> None:
    """The leader must refuse a transfer to a fourth server, which is a non-voter."""
    world, leader, *_ = _three(seed)
    world.add("n4")
    learner = world.ids["n4"]
    added = world.ask(leader, ChangeMembership(((LEARNER, learner, world.hosts["n4"].info.address),)))
    assert added.kind == OK
    world.run(1)
    world.ask(leader, TransferLeadership(id=learner))


def writes_meanwhile(seed: int) -> None:
    """A client writes while the TimeoutNow is on its way. The write must wait for the end of the transfer."""
    world, leader, target, _ = _three(seed)
    world.hold(Match({"timeout-now"}))
    world.submit(leader, TransferLeadership(id=world.ids[target]))
    world.run(0.05)
    world.submit(leader, put("key", "meanwhile"))
    world.run(5)


def to_one_that_lags(seed: int) -> None:
    """The target lacks an entry. The leader sends the TimeoutNow only when the target has it."""
    world, leader, target, _ = _three(seed)
    late = world.hold(Match({"append"}, dst={world.ids[target]}))
    assert world.ask(leader, put("key", "new")).kind == OK
    world.submit(leader, TransferLeadership(id=world.ids[target]))
    world.run(0.2)
    late.deliver()
    demand(world, world.run_until(lambda: world.leader() == target, 5), LIVENESS, f"{target} does not take over")


def to_one_that_died(seed: int) -> None:
    """The target is down. The leader gives up the transfer and accepts writes again."""
    world, leader, target, _ = _three(seed)
    world.crash(target)
    world.submit(leader, TransferLeadership(id=world.ids[target]))
    world.run(0.05)
    written = world.ask(leader, put("key", "later"))
    demand(world, written.kind == OK, LIVENESS, f"a write was not taken: {written.kind}, {written.reason}")


def reads_after_handing_over(seed: int) -> None:
    """A leader with a lease transfers leadership and receives nothing any more. The new leader accepts a write."""
    world, old, new, _ = _three(seed, Settings(lease_reads=True, fast_failover=False))
    world.hold(Match(dst={world.ids[old]}))
    world.submit(old, TransferLeadership(id=world.ids[new]))
    assert world.run_until(lambda: world.leader() == new, 0.1)
    written = world.submit(new, put("key", "after"))
    assert world.run_until(lambda: written.outcome is not None, 0.1)
    world.submit(old, get("key"))
    world.run(0.1)


def _three(seed: int, settings: Settings | None = None) -> tuple[World, str, str, str]:
    """Three servers after an election and a write. Returns the world, the leader and the two others."""
    world = World(3, seed=seed, settings=settings)
    leader = elected(world)
    assert world.ask(leader, put("key", "before")).kind == OK
    world.run(1)
    first, second = (name for name in world.names if name != leader)
    return world, leader, first, second


@with_trap(to_a_learner)
@mutant("B18", "leadership transferred to a server without a vote", needs=("membership",), judge="leadership transfer")
def transfer_to_non_voter() -> None:
    """A leader transfers the leadership to any member that an operator names. It tells a non-voter to start an
    election.

    Source: Raft dissertation sections 3.10 and 4.2.1; hashicorp/raft#398
    """
    edit(membership, "begin_transfer", ("target not in voters", "target not in raft.progress"))


@with_trap(writes_meanwhile)
@mutant("B20", "writes accepted during a leadership transfer", needs=("transfer", "hold"), judge="leadership transfer")
def writes_during_transfer() -> None:
    """A leader accepts commands during a transfer, after it told the target that its log is complete. The target then
    lacks entries, so either it loses the election or the clients lose these writes.

    Source: Raft dissertation section 3.10 (no requests are accepted meanwhile); hashicorp/raft#487, #570 and #581
    """
    edit(Raft, "propose", ("if self.transfer_target is not None:", "if False:"))


@with_trap(to_one_that_lags)
@mutant("B20", "a transfer without a look at the target's log", needs=("transfer", "hold"), judge="leadership transfer")
def told_to_stand_too_early() -> None:
    """A leader tells the target of a transfer to start an election at once. A target whose log is behind cannot win,
    but its higher term deposes the leader, and the cluster waits for an election timeout.

    Source: Raft dissertation section 3.10 (the target's log is brought up to date first); hashicorp/raft#487
    """
    edit(
        membership,
        "send_timeout_now",
        ("if progress.match == raft.log.last_index and not progress.lost_disk:", "if True:"),
    )


@mutant("B15", "every candidate claims a leadership transfer", needs=("clock",), judge="leadership transfer")
def force_without_a_word() -> None:
    """Every vote request says that the leader asked for it. Voters grant such requests even while they hear a leader.
    So a server whose election timer fires too early deposes the leader, and leases give no guarantee.

    Source: Raft dissertation sections 4.2.3 and 3.10 (only who was told to stand may disrupt a leader)
    """
    edit(election, "_ask", ("pre, force))", "pre, force or not pre))"))


@with_trap(to_one_that_died)
@mutant("B21", "a transfer is never given up", needs=("transfer", "crash"), judge="liveness")
def transfer_never_given_up() -> None:
    """A leader waits for ever for the target of a transfer to take over, and accepts no commands meanwhile. If the
    target is dead, the cluster has a leader but serves no client.

    Source: Raft dissertation section 3.10 (ends in an election timeout); etcd#4916; raft-rs#144; hashicorp/raft#413
    """
    replace(membership, "expire_transfer", lambda *_: None)


@with_trap(to_one_that_died)
@mutant(
    "B21", "a transfer reported as refused that still happens", needs=("transfer", "hold"), judge="leadership transfer"
)
def refused_transfer_happens() -> None:
    """A leader gives up a transfer after an election timeout and reports that nothing was done. The target may get its
    TimeoutNow later, win the election, and depose the leader on which the operator relies.

    Source: Raft dissertation section 3.10 (the leader gives up, but the TimeoutNow may still arrive)
    """
    edit(MembershipRequests, "settle", ("UNKNOWN if told else REFUSED", "REFUSED"))


@with_trap(handed_over_twice)
@mutant(
    "B54",
    "a failed transfer ends the joint configuration too early",
    needs=("membership", "transfer", "partition"),
    judge="configuration safety",
)
def joint_left_after_failed_transfer() -> None:
    """A new leader leaves a joint configuration as soon as its transfer of leadership has failed, although it has
    committed no entry of its own term. A later configuration may be committed that it does not know.

    Source: Ongaro, raft-dev 2015 (a leader first commits an entry of its own term)
    """
    edit(membership, "expire_transfer", ("if raft.ready:", "if True:"))
