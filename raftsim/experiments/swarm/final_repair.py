"""The limits for lost disks, and the end of every run: all faults are mended, and the cluster must recover.

A cluster that does not recover raises InvariantViolated, as a violation of safety does.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from random import Random
from typing import Final

from raftsim.check.violation import InvariantViolated, Violation
from raftsim.machine.variables import put_command
from raftsim.raft.config import LEARNER, REMOVE
from raftsim.raft.messages import AppendReply
from raftsim.raft.raft import Raft
from raftsim.raft.settings import Settings
from raftsim.server.faults.link_model import Match, NetworkModel
from raftsim.server.requests import OK, REFUSED, ChangeMembership, Command, Outcome, Query, TransferLeadership
from raftsim.sim.world import World

# Limits for lost and damaged disks: a quorum of copies must survive, and all votes must be restored before the next
# loss.


def raft_of(world: World, name: str) -> Raft | None:
    node = world.hosts[name].node
    return node.raft if node is not None else None


def wipeable(world: World) -> bool:
    """Whether a minority of the voters may lose their disks now.

    All members must be up and agree on the configuration, and no voter may have lost its disk before. Otherwise a
    membership that only a stopped server knows may need the very vote that is lost.
    """
    assert world.judges is not None
    committed = world.judges.expected.committed
    _, config = committed.config_at(committed.last)
    if config is None or config.joint or config.returning or len(config.voters) < 3:
        return False
    for id in config.members():
        raft = raft_of(world, world.name_of(id))
        if raft is None or raft.config != config:
            return False
        if config.is_voter(id) and not config.has_vote(id, raft.founding.incarnation):
            return False
    return True


def remember(world: World) -> bool:
    """Whether every voter still has the disk with which it got its vote, as the leader sees it."""
    leader = world.leader()
    raft = raft_of(world, leader) if leader else None
    if raft is None or not raft.open_to_change or raft.config.returning:
        return False
    if any(progress.lost_disk for progress in raft.progress.values()):
        return False  # it may take the vote away, even if the server has proved meanwhile that it is a founder
    voters = {id: raft_of(world, world.name_of(id)) for id in raft.config.voters}
    return all(voter and raft.config.has_vote(id, voter.founding.incarnation) for id, voter in voters.items())


class Copies:
    """The servers that lost their copy of the log, by a wipe or by damage, and have no vote again yet.

    With `keep`, a quorum of copies survives every loss, so that everything can be repaired from them: only a minority
    of the voters is lost at a time, and the next loss waits until all have their votes again. Without it any voter may
    be lost at any time; once no quorum of copies was left, `beyond` says why later failures are no bugs.
    """

    def __init__(self, world: World, rng: Random, others: Random, *, keep: bool, founded: bool = True) -> None:
        """`rng` draws the first of the servers that are lost at once, `others` the rest.

        `founded`: the first servers know that they are founders. If not, a server that crashes before its disk has
        recorded this counts as one that lost its disk.
        """
        self.keep = keep
        self.beyond = ""
        self._world = world
        self._rng = rng
        self._others = others
        self._first = set(world.names)
        self._founding = not founded
        self._gone: set[str] = set()

    @property
    def whole(self) -> bool:
        """Whether every voter has its disk and its vote."""
        if (self._gone or self._founding) and remember(self._world):
            self._gone.clear()
            self._founding = False
        return not (self._gone or self._founding)

    def choose(self) -> list[str]:
        """Random servers whose disks may be lost now, all at once. Empty: none may."""
        if self.keep and not (self.whole and wipeable(self._world)):
            return []
        # Not every server that counts itself a voter: a removed one that does not know of it does so, too.
        voters = [name for name in self._voters() if raft_of(self._world, name)]
        most = (len(voters) - 1) // 2 if self.keep else len(voters)
        if most < 1:
            return []
        first = self._rng.choice(voters)
        rest = [name for name in voters if name != first]
        chosen = [first, *self._others.sample(rest, self._others.randint(0, most - 1))]
        # One witness of the past stays among the first servers, or they would begin a cluster of their own.
        spared = min(self._first) if self.keep and self._first.issubset(chosen) else ""
        return [name for name in chosen if name != spared]

    def lose(self, name: str) -> None:
        """Record that the copy of this server is lost. Call it before the loss, while the voters can still be seen."""
        self._gone.add(name)
        voters = self._voters()
        gone = [voter for voter in voters if voter in self._gone]
        if 2 * len(gone) >= len(voters) and not self.beyond:
            self.beyond = f"{', '.join(gone)} of {', '.join(voters)} lost their disks: no quorum's copies were left"

    def may_be_emptied(self, name: str) -> bool:
        """Whether an operator would give this server an empty disk, because it does not start."""
        return name in self._gone and self._world.hosts[name].node is None and bool(self._world.hosts[name].halted)

    def _voters(self) -> list[str]:
        """The voters of the last committed configuration; before there is one, all first servers."""
        world = self._world
        assert world.judges is not None
        committed = world.judges.expected.committed
        _, config = committed.config_at(committed.last)
        if config is None:
            return list(world.names)
        return [name for name in world.names if config.is_voter(world.ids[name])]


CALM_S: Final = 6.0  # requests that waited for a leader (up to 5 s) are done or given up, removals too
AGREE_S: Final = 20.0
LOOKS: Final = 5  # at the logs, while there is no lasting leader
CONVERGE_S: Final = 600.0  # a log is long where Appends hold one entry each, and so is a snapshot in tiny chunks
STUCK_S: Final = 60.0  # a cluster must make progress towards convergence in this time
ELECT_S: Final = 10.0

CONVERGENCE: Final = "convergence"
SERVICE: Final = "service"
DURABILITY: Final = "durability"


def put(path: str, value: str) -> Command:
    return Command(put_command("default", path, {"value": value}, None, 0))


def get(path: str) -> Query:
    return Query(("get", "default", path))


def write(world: World, path: str, value: str) -> Command:
    """Write the variable, or send the next sample command to an own machine."""
    return put(path, value) if world.samples is None else world.samples.command()


def read(world: World, path: str) -> Query:
    """Read the variable, or send the next sample query to an own machine."""
    return get(path) if world.samples is None else world.samples.query()


def settle(world: World, *, retire: bool = False, copies: Copies | None = None) -> None:
    """Mend all faults; then demand one leader, equal logs, a fresh write and read, and every acknowledged write in
    place.

    `retire`: servers that are no members are shut down first, as an operator does. Without pre-vote and similar
    protection a server that does not know of its removal disturbs the others for ever. `copies` names the servers whose
    damaged disks may be emptied.
    """
    mend(world)
    for name in world.names:
        if copies is not None and copies.may_be_emptied(name):
            world.wipe(name)
            world.restart(name)
    world.run(CALM_S)
    if retire:
        demand(world, _agree(world), CONVERGENCE, "there are no agreed members")
        _keep_only(world, members(world))
        world.run(1)  # its last messages are still on their way
    converge(world)
    serve(world)


def _agree(world: World) -> bool:
    """Whether a leader becomes ready. While there is none, servers that the longest log does not name are shut down.

    They may be the reason why there is no leader. The next look at the logs may find that they are needed.
    """
    for _ in range(LOOKS):
        if world.run_until(lambda: settled(world), AGREE_S):
            return True
        rafts = [node.raft for host in world.hosts.values() if (node := host.node) is not None]
        newest = max(rafts, key=lambda raft: (raft.log.last_term, raft.log.last_index))
        _keep_only(world, [world.name_of(id) for id in newest.config.members()])
    return False


def _keep_only(world: World, names: Collection[str]) -> None:
    """Shut down all other servers, and start these."""
    for name in world.names:
        if name in world.alive and name not in names:
            world.stop(name)
        elif name in names and name not in world.alive:
            world.restart(name)


def mend(world: World, broken: Collection[str] = ()) -> None:
    """Make the network calm and let every server run, except the `broken` ones."""
    world.network.model = NetworkModel()
    world.heal()
    for name in world.names:
        if name in broken:
            continue
        world.disk(name).mend()
        if world.hosts[name].paused:
            world.resume(name)
        if name not in world.alive:
            world.restart(name)


def converge(world: World, broken: Collection[str] = ()) -> None:
    """Wait for one leader, and for all members except the `broken` ones to have applied the whole log."""
    began = world.now
    reached = _comes_together(world, broken)
    demand(world, reached, CONVERGENCE, f"the cluster has not converged after {world.now - began:.0f} s of calm")


def _comes_together(world: World, broken: Collection[str]) -> bool:
    """Wait until the cluster has converged. Returns False if it makes no progress within STUCK_S."""
    end, before = world.now + CONVERGE_S, _distance(world)
    while world.now < end:
        if world.run_until(lambda: converged(world, broken), min(STUCK_S, end - world.now)):
            return True
        distance = _distance(world)
        if distance >= before:
            return False
        before = distance
    return False


def _distance(world: World) -> tuple[int, int]:
    """The distance from convergence: the number of missing entries, then the received bytes of snapshots (negative)."""
    nodes = [host.node for host in world.hosts.values() if host.node is not None]
    last = max((node.raft.log.last_index for node in nodes), default=0)
    received = sum(node.raft.incoming[1] for node in nodes if node.raft.incoming is not None)
    return sum(last - node.applied_index for node in nodes), -received


def serve(world: World, broken: Collection[str] = ()) -> None:
    """Demand that a fresh write and a read succeed and reach every member, and that no acknowledged write is lost."""
    name = next(name for name in members(world) if name not in broken)
    written = _answer(world, name, write(world, "fresh", str(world.now)), broken)
    answer = _answer(world, name, read(world, "fresh"), broken)
    same = world.samples is not None or index_of(answer) == index_of(written)
    demand(world, same, SERVICE, f"{name} answered a read with an older state than its last write made")
    demand(world, _comes_together(world, broken), SERVICE, "a fresh write does not reach every member")
    assert world.judges is not None
    for name in members(world):
        lost = [] if name in broken else world.judges.durability.lost(name)
        demand(world, not lost, DURABILITY, f"{name} lost {len(lost)} acknowledged writes, of them {lost[:1]}")


def demand(world: World, holds: bool, judge: str, sentence: str) -> None:
    """Raise InvariantViolated unless `holds` is true."""
    if not holds:
        raise InvariantViolated(Violation(judge, world.now, "", sentence))


def elected(world: World) -> str:
    """Wait for a leader. Returns its name."""
    demand(world, world.run_until(lambda: world.leader() is not None, ELECT_S), CONVERGENCE, "there is no leader")
    leader = world.leader()
    assert leader is not None
    return leader


def leading(world: World) -> Raft:
    """The Raft state of the leader."""
    raft = raft_of(world, leader) if (leader := world.leader()) else None
    assert raft is not None, "no leader"
    return raft


def members(world: World) -> list[str]:
    """The members of the cluster, as its leader sees them."""
    return [world.name_of(id) for id in leading(world).config.members()]


def settled(world: World) -> bool:
    """Whether one leader is ready and no change of the membership is under way."""
    return world.leader() is not None and leading(world).open_to_change


def converged(world: World, broken: Collection[str] = ()) -> bool:
    """Whether the cluster is settled and every member except the `broken` ones has applied the whole log."""
    if not settled(world):
        return False
    others = [world.hosts[name].node for name in members(world) if name not in broken]
    return {other and other.applied_index for other in others} == {leading(world).log.last_index}


def index_of(outcome: Outcome) -> int:
    """The log index of the value that was written or read; 0 if there is no value."""
    variable = outcome.value["variable"]
    return 0 if variable is None else int(variable["ModifyIndex"])


def _answer(world: World, name: str, request: Command | Query, broken: Collection[str]) -> Outcome:
    """The server's answer. The request must succeed.

    A server may refuse it while it receives a snapshot: in tiny chunks, that takes longer than a request waits.
    """
    outcome = world.ask(name, request)
    node = world.hosts[name].node
    if outcome.kind == REFUSED and node is not None and node.raft.incoming is not None:
        _comes_together(world, broken)
        outcome = world.ask(name, request)
    what = "write" if isinstance(request, Command) else "read"
    demand(world, outcome.kind == OK, SERVICE, f"{name} did not answer a {what}: {outcome.kind}, {outcome.reason}")
    return outcome


# Faults at the moments of a membership change that random faults hardly ever hit.
#
# Each of them begins in a cluster without other faults, so that its end is known: there must be a leader.

TRIES: Final = 9  # to choose disks without that of the leader
ROUNDS: Final = 10  # of heartbeats that a follower refuses
TURNS: Final = 20  # its refusals are delivered so often in each round
LEASE_READS: Final = 40  # reads of a leader that may have a lease


class ChangeFaults:
    def __init__(self, world: World, settings: Settings, copies: Copies, seed: int) -> None:
        self._world = world
        self._settings = settings
        self._copies = copies
        self._rng = Random(f"{seed}/change faults")

    def strike(self) -> None:
        """Bring about each situation that the settings and the membership allow.

        A leader that was cut off gets the time to notice it. Otherwise it begins a change that it cannot take back, and
        the cluster needs a peers.json if that change depends on a lost disk.
        """
        for fault in (self.hand_over_twice, self.lose_disks, self.leave_one_voter):
            mend(self._world)
            self._world.run(self._settings.election_timeout_max_s)
            if self._world.run_until(lambda: settled(self._world), ELECT_S):
                fault(self._world.leader() or "")

    def leave_one_voter(self, leader: str) -> None:
        """The leader removes all voters but one, and does not hear that this one has agreed and restarts. It may hold a
        lease from this server.
        """
        world, others = self._world, self._others(leader)
        if not self._settings.lease_reads or not others:
            return
        last = others[0]
        self._change(leader, REMOVE, [name for name in world.names if name != last])

        def agreed() -> bool:
            raft = raft_of(world, last)
            if raft is None or raft.config.joint or raft.config.voters != (raft.id,):
                return False
            return raft.durable.index == raft.log.last_index

        if world.run_until(agreed, 1.0):
            world.cut(last, leader)
            world.crash(last)
            world.restart(last)
        for number in range(LEASE_READS):
            world.submit(last, write(world, "lease", str(number)))
            world.submit(leader, read(world, "lease"))
            world.run(self._settings.election_timeout_min_s / LEASE_READS)
        world.heal()

    def lose_disks(self, leader: str) -> None:
        """A minority of the disks is lost, and the leader begins a change that makes it a half.

        Only this leader can take the change back. If it is deposed or dies first, the cluster needs a peers.json. So
        the elections of earlier faults must be over.
        """
        world, rng = self._world, self._rng
        calm = self._settings.stickiness and self._settings.pre_vote  # no removed server disturbs the leader
        if not calm or not world.run_until(lambda: wipeable(world), ELECT_S):
            return
        world.run(2 * self._settings.election_timeout_max_s)
        terms = [raft.term for name in world.names if (raft := raft_of(world, name))]
        if world.leader() != leader or max(terms) > leading(world).term or not settled(world):
            return
        choices = (self._copies.choose() for _ in range(TRIES))
        lost = next((names for names in choices if names and leader not in names), [])
        others = self._others(leader)
        healthy = [name for name in others if name not in lost]
        if not lost:
            return
        for name in lost:
            self._copies.lose(name)
            world.wipe(name)
        self._change(leader, rng.choice([LEARNER, REMOVE]), healthy[: len(others) + 1 - 2 * len(lost)])
        world.run(rng.uniform(0, 0.05))
        for name in lost:
            world.restart(name)
        recovered = world.run_until(lambda: settled(world), STUCK_S)  # a voter may need a snapshot in tiny chunks first
        demand(world, recovered, CONVERGENCE, f"the loss of {', '.join(lost)} during a change blocks the cluster")

    def hand_over_twice(self, leader: str) -> None:
        """A leader dies while it hands over in a joint configuration. So does the next one, which is cut off."""
        world, others = self._world, self._others(leader)
        if self._settings.check_quorum or len(others) < 4:
            return
        target, *outgoing = others[:3]
        world.cut(leader, target)
        self._change(leader, LEARNER, outgoing)
        world.submit(leader, TransferLeadership(id=world.ids[target]))
        world.run(self._settings.election_timeout_min_s * 0.8)
        world.crash(leader)
        if world.run_until(lambda: world.leader() not in {None, leader}, ELECT_S):
            new = world.leader() or ""
            world.submit(new, TransferLeadership())
            world.isolate(new)
            world.run(2 * self._settings.election_timeout_max_s)
        world.heal()
        world.restart(leader)

    def refuse_for_ever(self) -> None:
        """A follower refuses every Append, as one of release 0.1.0 does that has lost its last entry. The leader must
        not answer each refusal with another Append.
        """
        world, leader = self._world, self._world.leader()
        if leader is None or not (others := self._others(leader)):
            return
        follower, log = {world.ids[others[0]]}, leading(world).log
        last = log.last_index
        hint = log.agreement_hint(last - 1, log.last_term)
        replies = world.hold(Match(kinds={"append-reply"}, src=follower))
        for _ in range(ROUNDS * TURNS):
            world.run(self._settings.heartbeat_interval_s / TURNS)
            for _, reply in replies.held:
                assert isinstance(reply, AppendReply)
                reply.ok, reply.index, (reply.hint_index, reply.hint_term) = False, last, hint
            if replies.held:
                replies.deliver(len(replies.held))
        replies.drop()
        sentence = f"{others[0]} refused {replies.caught} Appends within {ROUNDS} heartbeats"
        demand(world, replies.caught < ROUNDS * TURNS / 2, CONVERGENCE, sentence)

    def lose_majority(self) -> None:
        """The last fault of a run. A leader that needs no quorum to stay keeps running, and can commit nothing."""
        world, leader = self._world, self._world.leader()
        others = self._others(leader) if leader else []
        if not self._settings.check_quorum and leader == min(world.names) and len(others) > 1:
            for name in others:
                world.wipe(name)
                world.restart(name)
            world.run(4 * self._settings.election_timeout_max_s)

    def _others(self, leader: str) -> list[str]:
        """The other voters, in random order."""
        names = [self._world.name_of(id) for id in leading(self._world).config.voters]
        return self._rng.sample(others := [name for name in names if name != leader], len(others))

    def _change(self, leader: str, op: str, names: Sequence[str]) -> None:
        world = self._world
        changes = tuple((op, world.ids[name], world.hosts[name].info.address) for name in names)
        world.submit(leader, ChangeMembership(changes))
