"""Faults timed to hit the points in a membership change that random faults rarely reach."""

from collections.abc import Callable, Sequence
from random import Random
from typing import Final

from raftsim.bughunt.swarm.client_requests import read, write
from raftsim.bughunt.swarm.final_repair import CONVERGENCE, ELECT_S, SERVICE, STUCK_S, clear_faults, require
from raftsim.bughunt.swarm.losses import Losses
from raftsim.check.violation import Violation
from raftsim.faults.kinds.disks import StallDisk
from raftsim.faults.kinds.links import Cut, CutLinks, Isolate
from raftsim.faults.kinds.processes import Crash, Outage, Wipe
from raftsim.raft.messages import AppendReply
from raftsim.raft.roles import LEARNER, REMOVE
from raftsim.raft.settings import Settings
from raftsim.server.faults.message_match import Match
from raftsim.server.requests import NOT_FOUND, ChangeMembership, Outcome, RemovePeer, Request, TransferLeadership
from raftsim.sim.simulation import PendingOutcome
from raftsim.sim.world import World
from raftsim.storm.change_history import expected_state
from raftsim.storm.cluster_queries import all_voters_have_their_disks, converged, leading, raft_of, settled

TRIES: Final = 9  # maximum attempts to choose a set of disks that excludes the leader's
ROUNDS: Final = 10  # number of heartbeat intervals during which a follower rejects every Append
TURNS: Final = 20  # number of times per heartbeat interval that the rejections are delivered
STEPS_PER_TIMEOUT: Final = 20  # reads per election timeout, to keep an isolated leader busy
LOSS_FIRST: Final = 0.5  # the probability that a server is lost before a change is requested, not after it starts
# The faults for a leader that's asked for a removal. A restart after the change has started always blocks the cluster,
# which isolation followed by a restart already covers.
FAULTS_DURING_CHANGE: Final = ("isolation", "transfer", "stall")
FAULTS_AFTER_LOSS: Final = (*FAULTS_DURING_CHANGE, "isolation", "restart", "restart")
LEASE_READS: Final = 40  # reads sent to a leader that may hold a lease


class ChangeFaults:
    def __init__(self, world: World, settings: Settings, losses: Losses, rng: Random) -> None:
        self._world = world
        self._settings = settings
        self._losses = losses
        self._rng = rng

    def inject(self, fault: Callable[[str], None]) -> None:
        """Clear other faults, wait for lost votes to be restored, and call `fault` with the leader if there is one."""
        world, dead = self._world, self._losses.dead
        clear_faults(world, dead)
        world.run_until(lambda: all_voters_have_their_disks(world, dead), ELECT_S)
        if settled(world):
            fault(world.leader() or "")

    def leave_one_voter(self, leader: str) -> None:
        """Have the leader remove all voters but one, then restart that voter before its acknowledgment arrives.

        The old leader may still hold a lease that this voter granted.
        """
        world, others = self._world, self._others(leader)
        if not self._settings.lease_reads or not others:
            return
        last_voter = others[0]
        world.submit(leader, self._request(REMOVE, [name for name in world.names if name != last_voter]))

        def agreed() -> bool:
            raft = raft_of(world, last_voter)
            if raft is None or raft.config.joint or raft.config.voters != (raft.id,):
                return False
            return raft.durable.index == raft.log.last_index

        if world.run_until(agreed, 1.0):
            world.faults.inject(CutLinks(frozenset([(last_voter, leader)])))
            world.faults.inject(Crash(last_voter))
            world.faults.repair(Outage, last_voter)
        for number in range(LEASE_READS):
            world.submit(last_voter, write(world, "lease", str(number)))
            world.submit(leader, read(world, "lease"))
            world.run(self._settings.election_timeout_min_s / LEASE_READS)
        world.faults.repair(Cut)

    def lose_disks_in_change(self, leader: str) -> None:
        """Wipe disks that a membership change depends on, either before it's requested or as soon as it starts.

        The leader is also isolated with a probability of 50%.
        """
        self.change_with_loss(leader, loss_first=self._rng.random() < LOSS_FIRST, isolated=self._rng.random() < 0.5)

    def change_with_loss(self, leader: str, *, loss_first: bool, isolated: bool) -> None:
        """Wipe a minority of the voters, and demote or remove other voters until half of the remaining ones are wiped.

        With `loss_first`, the leader must not start the change. Otherwise, only the current leader can roll the change
        back. If that leader can't be deposed, any block is a violation. If it can, a block is classified at the end of
        the run (see blocks.py).
        """
        world, rng = self._world, self._rng
        is_secure = self._wait_until_secure(leader)
        if world.leader() != leader:
            return
        followers = self._others(leader)
        lost = self._choose_disks(followers)
        if not lost:
            return
        healthy = [name for name in followers if name not in lost]
        request = self._request(rng.choice([LEARNER, REMOVE]), healthy[: len(followers) + 1 - 2 * len(lost)])
        if not loss_first:
            start_change(world, leader, request)
            if not self._losses.tolerates(lost):
                return
        for name in lost:
            self._losses.wipe(name)
        if isolated:
            world.faults.inject(Isolate(leader))
        if loss_first:
            world.submit(leader, request)
        world.run(rng.uniform(0, 0.05))
        for name in lost:
            world.faults.repair(Outage, name)
        if isolated:
            world.run(2 * self._settings.election_timeout_max_s)
            world.faults.repair(Cut)
        # A voter may first need to receive a snapshot in tiny chunks.
        recovered = world.run_until(lambda: settled(world), STUCK_S)
        problem = f"losing the data on {', '.join(lost)} during a membership change blocked the cluster"
        require(world, recovered or not is_secure, CONVERGENCE, problem)

    def _choose_disks(self, followers: Sequence[str]) -> list[str]:
        """Return random followers whose disks can all be lost right now, or an empty list if none were found."""
        for _ in range(TRIES):
            lost = [name for name in self._losses.choose_disks(self._rng) if name in followers]
            if lost:
                return lost
        return []

    def _wait_until_secure(self, leader: str) -> bool:
        """Wait for earlier elections to finish, and return whether the leader is then safe from being deposed."""
        world = self._world
        if not (self._settings.stickiness and self._settings.pre_vote):
            return False
        dead = self._losses.dead
        if not world.run_until(lambda: all_voters_have_their_disks(world, dead) and converged(world, dead), ELECT_S):
            return False
        world.run(2 * self._settings.election_timeout_max_s)
        terms = [raft.term for name in world.names if (raft := raft_of(world, name))]
        return world.leader() == leader and max(terms) == leading(world).term and settled(world)

    def remove_healthy_voters(self, leader: str) -> None:
        """Kill a follower permanently, ask the leader to remove all the others, and then repeat one removal.

        The follower is killed long before the request, just before it, or as soon as the change starts. The leader is
        also isolated, restarted, asked to transfer leadership, or given a stalled disk. Any resulting block is
        classified at the end of the run (see blocks.py).
        """
        world = self._world
        rng = self._rng
        losses = self._losses
        timeout_s = self._settings.election_timeout_max_s
        healthy = self._others(leader)
        victim = healthy.pop() if healthy and losses.tolerates(healthy[-1:]) else None
        has_dead_voter = any(world.name_of(id) in losses.dead for id in leading(world).config.voters)
        if not healthy or (victim is None and not has_dead_voter):
            return
        loss_first = rng.random() < LOSS_FIRST
        leader_fault = rng.choice(FAULTS_AFTER_LOSS if loss_first else FAULTS_DURING_CHANGE)
        if leader_fault == "stall":  # stall first, so that the leader detects the stall before the dead follower
            world.faults.inject(StallDisk(leader, 2 * timeout_s))
            world.submit(leader, write(world, "removal", ""))
            world.run(timeout_s / 2)
        # A transfer needs a healthy target that keeps its vote, so remove the leader instead of the target.
        removed = [leader, *healthy[1:]] if leader_fault == "transfer" else healthy
        request = self._request(REMOVE, removed)
        if not loss_first:
            start_change(world, leader, request)
        if victim is not None and losses.tolerates([victim]):
            losses.kill_permanently(victim)
        if loss_first:
            if leader_fault == "isolation":
                world.run(rng.choice([0, 2 * timeout_s]))
            world.submit(leader, request)
        world.run(rng.uniform(0, timeout_s / 2))
        remove_peer(world, leader, removed[0])
        if leader_fault == "transfer":
            world.submit(leader, TransferLeadership(id=world.ids[healthy[0]]))
        if leader_fault == "isolation":
            self._isolate_and_restart_on_change(leader)
        elif leader_fault == "restart" and leader in world.alive:
            world.faults.inject(Crash(leader))
            world.faults.repair(Outage, leader)
        else:
            world.run(2 * timeout_s)

    def _isolate_and_restart_on_change(self, leader: str) -> None:
        """Isolate the leader for two election timeouts, and restart it as soon as its configuration changes."""
        world, raft = self._world, raft_of(self._world, leader)
        if raft is None:
            return
        world.faults.inject(Isolate(leader))
        config_index = raft.config_index
        for _ in range(2 * STEPS_PER_TIMEOUT):
            world.submit(leader, read(world, "removal"))  # each request makes the leader retry a pending change
            world.run(self._settings.election_timeout_max_s / STEPS_PER_TIMEOUT)
            if raft.config_index != config_index:
                world.faults.inject(Crash(leader))
                world.faults.repair(Outage, leader)
                break
        world.faults.repair(Cut)

    def hand_over_twice(self, leader: str) -> None:
        """Interrupt two leadership transfers in a joint configuration.

        The first leader crashes during its transfer, and the next leader is isolated during its own.
        """
        world, others = self._world, self._others(leader)
        if self._settings.check_quorum or len(others) < 4:
            return
        target, *outgoing = others[:3]
        world.faults.inject(CutLinks(frozenset([(leader, target)])))
        start_change(world, leader, self._request(LEARNER, outgoing))
        world.submit(leader, TransferLeadership(id=world.ids[target]))
        world.run(self._settings.election_timeout_min_s * 0.8)
        world.faults.inject(Crash(leader))
        if world.run_until(lambda: world.leader() not in {None, leader}, ELECT_S):
            new_leader = world.leader() or ""
            world.submit(new_leader, TransferLeadership())
            world.faults.inject(Isolate(new_leader))
            world.run(2 * self._settings.election_timeout_max_s)
        world.faults.repair(Cut)
        world.faults.repair(Outage, leader)

    def reject_all_appends(self) -> None:
        """Make a follower reject every Append, as a 0.1.0 follower does after losing its last entry.

        The leader must not respond to each rejection with another Append.
        """
        world, leader = self._world, self._world.leader()
        others = [] if leader is None else self._others(leader)
        if not others:
            return
        follower, log = {world.ids[others[0]]}, leading(world).log
        last = log.last_index
        hint = log.agreement_hint(last - 1, log.last_term)
        first_round = leading(world).round
        rejections = 0
        replies = world.hold(Match(kinds={"append-reply"}, src=follower))
        for _ in range(ROUNDS * TURNS):
            world.run(self._settings.heartbeat_interval_s / TURNS)
            for _, reply in replies.held:
                assert isinstance(reply, AppendReply)
                rejections += reply.round >= first_round  # Older Appends may still be arriving from a slow link.
                reply.ok = False
                reply.index = last
                reply.hint_index, reply.hint_term = hint
            if replies.held:
                replies.deliver(len(replies.held))
        replies.drop()
        problem = f"the leader kept resending: {others[0]} rejected {rejections} Appends within {ROUNDS} heartbeats"
        require(world, rejections < ROUNDS * TURNS / 2, CONVERGENCE, problem)

    def lose_majority(self) -> None:
        """Wipe all the other voters. This must be the last fault of a run.

        Without check-quorum, the leader doesn't step down, but it can't commit anything.
        """
        world, leader = self._world, self._world.leader()
        others = self._others(leader) if leader else []
        if not self._settings.check_quorum and leader == min(world.names) and len(others) > 1:
            self.replace_disks(others)

    def replace_disks(self, names: Sequence[str]) -> None:
        """Restart servers with empty disks, and give the leader time to try to demote them."""
        for name in names:
            self._world.faults.inject(Wipe(name))
            self._world.faults.repair(Outage, name)
        self._world.run(4 * self._settings.election_timeout_max_s)

    def _others(self, leader: str) -> list[str]:
        """Return the other voters that aren't dead, in random order."""
        voters = [self._world.name_of(id) for id in leading(self._world).config.voters]
        others = [name for name in voters if name != leader and name not in self._losses.dead]
        return self._rng.sample(others, len(others))

    def _request(self, op: str, names: Sequence[str]) -> ChangeMembership:
        world = self._world
        return ChangeMembership(tuple((op, world.ids[name], world.hosts[name].info.address) for name in names))


def start_change(world: World, leader: str, request: Request) -> PendingOutcome:
    """Submit a membership request, and run until the leader has appended the change or the request has ended.

    The new quorum has then confirmed the change, but no follower has received it yet.
    """
    raft = raft_of(world, leader)
    config_index = 0 if raft is None else raft.config_index
    pending = world.submit(leader, request)
    world.run_until(lambda: raft is None or raft.config_index != config_index or pending.outcome is not None, ELECT_S)
    return pending


def remove_peer(world: World, via: str, name: str) -> None:
    """Ask server `via` to remove a peer. "Not found" is a violation if the peer was a committed member all along."""
    id = world.ids[name]
    committed = expected_state(world).committed
    index_at_request, _ = committed.config_at(committed.last)

    def check(outcome: Outcome) -> None:
        configs = [config for index, config in committed.configs if index >= index_at_request]
        if outcome.reason == NOT_FOUND and all(id in config.members() for config in configs):
            problem = f"{via} reported that {name} wasn't found, but {name} is in the committed configuration"
            world.violations.append(Violation(SERVICE, world.now, via, problem))

    world.submit(via, RemovePeer(id=id), check)
