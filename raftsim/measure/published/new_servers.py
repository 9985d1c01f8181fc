"""Membership changes of the dissertation's chapter 4, measured with simulated servers that have a long log."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace
from functools import partial
from math import ceil, log, sqrt
from random import Random
from typing import Final

from raftsim.machine.variables import put_command
from raftsim.measure.published.experiment_result import Axis, Chart, Expected, Measured, Part
from raftsim.raft.config import LEARNER, REMOVE, VOTER, Config
from raftsim.raft.log import CONFIG, NOOP, Entry, HardState, Restored
from raftsim.raft.messages import LEADER, AppendReply
from raftsim.raft.raft import Raft
from raftsim.raft.settings import Settings
from raftsim.server.faults.link_model import HEADER_BYTES, NetworkModel, Uniform
from raftsim.server.requests import LAGGING, OK, ChangeMembership, Command, Outcome
from raftsim.sim.disk import DiskModel
from raftsim.sim.world import World
from raftsim.trace.events import SEND, Event

# Simulated clusters with a long log, and new servers that receive it over links of low bandwidth.

ENTRIES: Final = 200  # in the log of the cluster
ENTRIES_PER_S: Final = 200.0  # over the link to a new server
ONE_WAY_S: Final = 0.001
WRITE_S: Final = 0.0005
TIMEOUT_S: Final = 0.3
PUT: Final = Command(put_command("default", "key", {"value": "x" * 10_000}, None, 0))
FILLING: Final = bytes(len(PUT.data))  # of entries that are in the log at first
NETWORK: Final = NetworkModel(Uniform(0.9 * ONE_WAY_S, 1.1 * ONE_WAY_S), fifo=True)
THIN: Final = replace(NETWORK, bytes_per_s=ENTRIES_PER_S * (HEADER_BYTES + len(PUT.data)), queue_bytes=1 << 40)
PATIENCE_S: Final = 60.0

Held = Callable[[str, Config], Restored]


def log_of(config: Config, *terms: int) -> Restored:
    """A log with the configuration and one entry of each of these terms."""
    entries = [Entry(0, CONFIG, config), *(Entry(term, NOOP, FILLING) for term in terms)]
    return Restored(HardState(max(terms, default=0)), entries)


def full_but(*empty: str) -> Held:
    """Full logs on all servers except these, which have the configuration alone."""
    return lambda name, config: log_of(config) if name in empty else log_of(config, *[1] * ENTRIES)


class Cluster:
    """A simulated cluster. `thin`: servers that all others reach over a link of low bandwidth.

    `held`: the first content of the disks, full logs if None. `refused` counts rejected Appends.
    """

    def __init__(
        self,
        servers: int,
        seed: int,
        *,
        thin: Collection[str] = (),
        down: Collection[str] = (),
        held: Held | None = None,
    ) -> None:
        self.refused = 0
        self._rng = Random(f"{seed}/load")
        # One entry in an Append: a round then ends with its last entry, and not with later entries of the same Append.
        settings = Settings(
            election_timeout_min_s=TIMEOUT_S,
            election_timeout_max_s=2 * TIMEOUT_S,
            heartbeat_interval_s=TIMEOUT_S / 5,
            max_append_entries=1,
        )
        self.world = World(
            servers,
            seed=seed,
            settings=settings,
            network=NETWORK,
            disk=DiskModel(WRITE_S, WRITE_S),
            judges=False,
            down=down,
            held=held or full_but(),
            observers=[self._observe],
        )
        for name in thin:
            self._thin(name)

    def raft(self, name: str) -> Raft:
        node = self.world.hosts[name].node
        assert node is not None, name
        return node.raft

    def leader(self) -> str:
        """Run until a leader has committed an entry of its own. Returns its name."""
        self.until(lambda: self._ready() is not None)
        name = self._ready()
        assert name is not None
        return name

    def until(self, over: Callable[[], bool]) -> float:
        """Run until `over()` holds. Returns the time this took, in s."""
        began = self.world.now
        if not self.world.run_until(over, PATIENCE_S):
            raise ValueError(f"it took longer than {PATIENCE_S:.0f} s")
        return self.world.now - began

    def add(self, name: str) -> None:
        """Start a new server with a thin link; it is in no configuration yet."""
        self.world.add(name)
        self._thin(name)
        self.world.run(10 * ONE_WAY_S)  # until the connections are made

    def change(self, op: str, *names: str) -> Outcome:
        """Ask the leader for one change of the membership."""
        ids = [self.world.ids[name] for name in names]
        return self.world.ask(self.leader(), ChangeMembership(tuple((op, id, id) for id in ids)))

    def load(self, entries_per_s: float) -> None:
        """Send commands at a constant rate from now on."""
        leader = self.leader()

        def arrive() -> None:
            self.world.submit(leader, PUT)
            self.world.after(1 / entries_per_s, arrive)

        self.world.after(self._rng.random() / entries_per_s, arrive)

    def _ready(self) -> str | None:
        name = self.world.leader()
        return name if name is not None and self.raft(name).ready else None

    def _observe(self, event: Event) -> None:
        if event.kind == SEND and isinstance(event.subject, AppendReply):
            self.refused += not event.subject.ok

    def _thin(self, new: str) -> None:
        for name in self.world.names:
            if name != new:
                self.world.link(name, new, THIN)


# Membership changes of the dissertation's chapter 4, measured with simulated servers.
#
# A new server that gets a vote at once counts in majorities while its log is empty: when another server fails, or when
# several are added in quick succession, no entry is committed until the whole log is transferred. Here a server gets
# its vote when it has caught up, so both are shown: servers with votes from the beginning, and the real order of steps.
# The last matching index of two logs is found with one rejected Append, however long the follower's log is.

TRANSFER_S: Final = ENTRIES / ENTRIES_PER_S
COMMIT_S: Final = 2 * ONE_WAY_S + WRITE_S
WITHIN: Final = 0.03
WRITES: Final = 50  # commands that are written while new servers catch up


def vote_at_once(servers: int, new: tuple[str, ...], down: tuple[str, ...], seed: int) -> Measured:
    """(ms without commits): new servers have votes and no log, and a majority needs one of them."""
    cluster = Cluster(servers, seed, thin=new, down=down, held=full_but(*new))
    cluster.until(lambda: cluster.world.leader() is not None)
    return Measured((1000 * cluster.until(lambda: cluster.raft(cluster.leader()).ready),))


def vote_when_caught_up(new: tuple[str, ...], failing: bool, seed: int) -> Measured:
    """(slowest commit in ms, whether a vote is refused), while a cluster of three adds servers and one member may fail.

    A write that is not committed counts with the longest waiting time.
    """
    cluster = Cluster(3, seed)
    leader = cluster.leader()
    for name in new:
        cluster.add(name)
        assert cluster.change(LEARNER, name).kind == OK
    if failing:
        cluster.world.crash(next(name for name in cluster.world.names if name != leader))
    refused = cluster.change(VOTER, new[0]).reason == LAGGING
    world, slowest_s = cluster.world, 0.0
    for _ in range(WRITES):
        began = world.now
        committed = world.ask(leader, PUT).kind == OK
        slowest_s = max(slowest_s, world.now - began if committed else PATIENCE_S)
    return Measured((1000 * slowest_s, float(refused)))


def leader_leaves(seed: int) -> Measured:
    """(ms until the other server leads, whether the first one still does): the leader of two servers removes itself."""
    cluster = Cluster(2, seed)
    leader = cluster.leader()
    other = next(name for name in cluster.world.names if name != leader)
    assert cluster.change(REMOVE, leader).kind == OK
    after_s = cluster.until(lambda: cluster.raft(other).role == LEADER)
    return Measured((1000 * after_s, float(cluster.raft(leader).role == LEADER)))


def agree(terms: tuple[int, ...], seed: int) -> Measured:
    """(rejected Appends): one of three servers has a log of these terms, the others have one of terms 1 and 3."""
    half = ENTRIES // 2

    def held(name: str, config: Config) -> Restored:
        return log_of(config, *(terms if name == "n3" else [1] * half + [3] * half))

    cluster = Cluster(3, seed, held=held)
    cluster.leader()
    cluster.until(lambda: cluster.raft("n3").log.last_index > ENTRIES + 1)
    return Measured((float(cluster.refused),))


def _gap(servers: int, new: tuple[str, ...], down: tuple[str, ...]) -> Part:
    expected = Expected("without commits", 1000 * TRANSFER_S, 1000 * WITHIN * TRANSFER_S)
    return Part(partial(vote_at_once, servers, new, down), (expected,))


def _no_gap(new: tuple[str, ...], *, failing: bool) -> Part:
    commit = Expected("slowest commit", 1000 * COMMIT_S, 1000 * 0.2 * COMMIT_S)
    return Part(partial(vote_when_caught_up, new, failing), (commit, Expected("vote is refused", 1, 0, "")))


def _agreement(refused: int, *terms: int) -> Part:
    return Part(partial(agree, terms), (Expected("refused Appends", refused, 0, ""),))


_TIMEOUT_MS: Final = 1000 * TIMEOUT_S
_OTHER_LEADS: Final = Expected("until the other leads", 1.5 * _TIMEOUT_MS, 5, deviation=_TIMEOUT_MS / sqrt(12))
_HALF: Final = ENTRIES // 2

CHANGES: Final = {
    "S4 votes, S3 fails": _gap(4, ("n4",), ("n3",)),
    "S4 listens, S3 fails": _no_gap(("n4",), failing=True),
    "S4-S6 vote": _gap(6, ("n4", "n5", "n6"), ()),
    "S4-S6 listen": _no_gap(("n4", "n5", "n6"), failing=False),
    "leader of two leaves": Part(leader_leaves, (_OTHER_LEADS, Expected("the first still leads", 0, 0, ""))),
    "log is empty": _agreement(1),
    "log is half": _agreement(1, *[1] * _HALF),
    "log is the same": _agreement(0, *[1] * _HALF, *[3] * _HALF),
    "log has gone astray": _agreement(1, *[1] * _HALF, *[2] * (_HALF // 2)),
}


# Catching up in rounds (dissertation 4.2.1): a new server gets the log, and then the entries that were added meanwhile.
#
# Each round replicates the entries that the log had when the round began. While commands arrive at a constant rate, a
# round is shorter than the one before it by the ratio of that rate to the rate of replication: the rounds are
# geometric. The server gets its vote when a round was shorter than an election timeout; after ten rounds the attempt
# fails. A second attempt goes on where the first one ended.
#
# So with a first round d, a ratio r and an election timeout T, round k takes d * r^(k-1), and the vote is given after
# round 1 + ceil(ln(T/d) / ln r), if that is among the ten.

RATIOS: Final = (0.25, 0.5, 0.75, 0.9, 1.1)
ROUNDS: Final = 10  # of one attempt
FIRST_S: Final = ENTRIES / ENTRIES_PER_S
TRIALS: Final = 5
CHART: Final = Chart(
    "duration of a round over its number", Axis("rounds", one="round"), Axis("ms", log=True), "geometric"
)


def rounds_needed(ratio: float, first_s: float = FIRST_S, timeout_s: float = TIMEOUT_S) -> float:
    """The first round that is shorter than an election timeout; infinite if none ever is."""
    if first_s < timeout_s:
        return 1
    return 1 + ceil(log(timeout_s / first_s) / log(ratio)) if ratio < 1 else float("inf")


def catch_up(ratio: float, seed: int) -> Measured:
    """One trial. A value is 0 if its attempt did not take place.

    (the ratio of a round to the one before, rounds of the first attempt, whether the server then got its vote, rounds
    of the second attempt), and the duration of each round in ms.
    """
    cluster = Cluster(3, seed)
    cluster.add("n4")
    assert cluster.change(LEARNER, "n4").kind == OK
    cluster.load(ratio * ENTRIES_PER_S)
    watch = _Rounds(cluster, "n4")
    first = watch.attempt()
    added = cluster.change(VOTER, "n4").kind == OK
    rounds = list(watch.durations)
    again = 0
    if not added and ratio < 1:
        again = watch.attempt()
        assert cluster.change(VOTER, "n4").kind == OK
    shrink = (rounds[-1] / rounds[0]) ** (1 / (len(rounds) - 1))
    line = tuple((float(number), 1000 * duration) for number, duration in enumerate(rounds, 1))
    return Measured((shrink, first, float(added), again), line)


class _Rounds:
    """The rounds of one server as its leader counts them."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self.durations: list[float] = []
        self._cluster = cluster
        self._leader = cluster.raft(cluster.leader())
        self._id = cluster.world.ids[name]
        self._began = self._leader.progress[self._id].catch_up.began

    def attempt(self) -> int:
        """Wait until a round was shorter than an election timeout, or there were ten. Returns how many there were."""
        before = len(self.durations)

        def over() -> bool:
            self._look()
            count = len(self.durations) - before
            return count >= ROUNDS or (count > 0 and self.durations[-1] < TIMEOUT_S)

        self._cluster.until(over)
        return len(self.durations) - before

    def _look(self) -> None:
        began = self._leader.progress[self._id].catch_up.began
        if began != self._began:
            self.durations.append(began - self._began)
            self._began = began


def _part(ratio: float) -> Part:
    needed = rounds_needed(ratio)
    added = needed <= ROUNDS
    again = needed - ROUNDS if not added and ratio < 1 else 0
    figures = (
        Expected("round / the one before", ratio, 0.05 * ratio, ""),
        Expected("rounds", min(needed, ROUNDS), 0, "rounds"),
        Expected("gets its vote", float(added), 0, ""),
        Expected("rounds when tried again", again, 0, "rounds"),
    )
    count = int(min(needed, ROUNDS))
    line = tuple((float(number), 1000 * FIRST_S * ratio ** (number - 1)) for number in range(1, count + 1))
    return Part(partial(catch_up, ratio), figures, line)


SERIES: Final = {**{f"arrivals {ratio:g}": _part(ratio) for ratio in RATIOS}, **CHANGES}
