"""Election times: in closed form, in one simulated trial, and the published experiments that repeat such trials."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from math import comb, sqrt
from random import Random
from typing import Final

from raftsim.measure.published.experiment_result import Expected, Measured, Part
from raftsim.raft.config import Config
from raftsim.raft.log import CONFIG, NOOP, Entry, HardState, Restored
from raftsim.raft.messages import LEADER
from raftsim.raft.raft import Raft
from raftsim.raft.settings import Settings
from raftsim.server.faults.link_model import Delay, NetworkModel, Uniform
from raftsim.sim.disk import DiskModel
from raftsim.sim.world import World

# The closed form of election times, without simulation (dissertation 9.1 to 9.3).
#
# Timeouts are uniform in a range; of n servers s are up. The first of s timeouts comes after 1/(s+1) of the range, on
# average. The vote splits when so many servers become candidates before they hear of each other that none can get a
# majority: the c = s - floor(n/2) + 1 earliest timeouts lie within the time it takes to hear of a candidate. The
# distance between the first and the c-th of s uniform draws is Beta(c-1, s-c+2) distributed, so the probability is a
# binomial tail.


def split_probability(servers: int, failed: int, window: float) -> float:
    """The probability of a split vote. `window`: the time to hear of a candidate, as a share of the range."""
    up = servers - failed
    least = up - servers // 2
    window = min(window, 1.0)
    return sum(comb(up, k) * window**k * (1 - window) ** (up - k) for k in range(least, up + 1))


@dataclass(frozen=True, slots=True)
class Timing:
    """The times of an election, in seconds: means of a message and of a write; `pre_vote` adds a round of pre-votes."""

    servers: int
    failed: int
    timeout_min_s: float
    timeout_max_s: float
    latency_s: float
    write_s: float = 0.0
    pre_vote: bool = False

    @property
    def window_s(self) -> float:
        """From the timeout of a candidate until the others hear of it: its vote for itself is durable first."""
        return self.write_s + self.latency_s

    @property
    def split(self) -> float:
        """The probability that an election ends with a split vote."""
        range_s = self.timeout_max_s - self.timeout_min_s
        return split_probability(self.servers, self.failed, self.window_s / range_s if range_s else 1.0)

    @property
    def election_s(self) -> float:
        """From when all timers begin until a candidate has its votes, on average; infinite if every election splits.

        Each election that splits costs a timeout anew. The last one's votes are written and travel back.
        """
        up = self.servers - self.failed
        first_s = self.timeout_min_s + (self.timeout_max_s - self.timeout_min_s) / (up + 1)
        asked_s = first_s + 2 * self.latency_s * self.pre_vote + self.window_s
        split = self.split
        return asked_s / (1 - split) + self.write_s + self.latency_s if split < 1 else float("inf")


PATIENCE_S: Final = 3600.0  # virtual time; more means that no leader can be elected


@dataclass(frozen=True, slots=True)
class Election:
    """The parameters of a trial. The rules are those of the paper alone, unless `pre_vote` is on.

    With `pre_vote`, check-quorum and stickiness are on, too, as they are by default. A dead leader is never noticed
    before an election timeout.

    `servers`: in the configuration; `failed` of them are down for good. `unequal`: each of the others has a longer log
    than the one before it; the shortest cannot win, and none gets the votes of those with longer logs. `synchronised`:
    every timer begins when the last heartbeat, sent at 0, arrives; else all begin at 0. `heard`: the trial ends when
    all others have heard of the new leader, else when it has its votes.
    """

    servers: int
    failed: int
    unequal: bool
    timeout_min_s: float
    timeout_max_s: float
    delay: Delay  # one way
    write_min_s: float = 0.0
    write_max_s: float = 0.0
    synchronised: bool = False
    heard: bool = False
    pre_vote: bool = False

    @property
    def heartbeat_s(self) -> float:
        return self.timeout_min_s / 2


@dataclass(frozen=True, slots=True)
class Elected:
    """The result of a trial. `after_s`: the time of the election, counted from 0. `terms`: the number of elections."""

    after_s: float
    terms: int


def elect(election: Election, seed: int) -> Elected:
    """Play one trial. The same seed gives the same trial."""
    names = [f"n{number + 1}" for number in range(election.servers)]
    up = names[: election.servers - election.failed]
    settings = Settings(
        election_timeout_min_s=election.timeout_min_s,
        election_timeout_max_s=election.timeout_max_s,
        heartbeat_interval_s=election.heartbeat_s,
        pre_vote=election.pre_vote,
        check_quorum=election.pre_vote,
        stickiness=election.pre_vote,
        fast_failover=False,
    )
    world = World(
        names,
        seed=seed,
        settings=settings,
        network=NetworkModel(election.delay),
        disk=DiskModel(election.write_min_s, election.write_max_s),
        judges=False,
        down=names,
        held=lambda name, config: _log(config, 1 + names.index(name) * election.unequal),
    )
    for arrival_s, name in _arrivals(election, up, Random(f"{seed}/last heartbeat")):
        world.run(arrival_s - world.now)
        world.restart(name)

    def leader() -> Raft | None:
        return next((raft for raft in _rafts(world, up) if raft.role == LEADER), None)

    def over() -> bool:
        new = leader()
        if new is None or not election.heard:
            return new is not None
        return all(raft.leader == new.id and raft.term == new.term for raft in _rafts(world, up))

    world.run_until(over, PATIENCE_S)
    new = leader()
    if new is None:
        raise ValueError(f"nobody was elected within {PATIENCE_S:.0f} s")
    return Elected(world.now, new.term - 1)


def _rafts(world: World, names: list[str]) -> list[Raft]:
    return [node.raft for name in names if (node := world.hosts[name].node) is not None]


def _log(config: Config, entries: int) -> Restored:
    """A log of term 1, whose leader has crashed."""
    return Restored(HardState(1), [Entry(0, CONFIG, config), *[Entry(1, NOOP)] * entries])


def _arrivals(election: Election, up: list[str], rng: Random) -> list[tuple[float, str]]:
    """The times at which the election timers begin."""
    if not election.synchronised:
        return [(0.0, name) for name in up]
    return sorted((election.delay.draw(rng), name) for name in up)


# Figure 16 of the extended Raft paper: time without a leader on a fast network, by the range of the timeouts.
#
# Five servers; the leader crashes at a random moment between two heartbeats, which all others got at about the same
# time; the four survivors have logs of different lengths, so two cannot win. Measured from the crash until the others
# have heard the new leader. The paper gives a broadcast time of about 15 ms and nothing more about network and disk;
# the latencies below are chosen so that the curves agree. A candidate here waits for its own disk before it asks for
# votes (LogCabin did both at once), so its write counts in the time in which other servers may become candidates, too.

FIGURE_16: Final = {
    f"{least_ms}-{most_ms}": Election(
        servers=5,
        failed=1,
        unequal=True,
        timeout_min_s=least_ms / 1000,
        timeout_max_s=most_ms / 1000,
        delay=Uniform(0.0014, 0.0032),
        write_min_s=0.0004,
        write_max_s=0.0009,
        synchronised=True,
        heard=True,
    )
    for least_ms, most_ms in (
        *((150, 155), (150, 175), (150, 200), (150, 300)),
        *((12, 24), (25, 50), (50, 100), (100, 200)),
    )
}


def leaderless_ms(series: str, seed: int) -> float:
    """Time without a leader, in ms: the crash comes at a random moment within a heartbeat interval."""
    election = FIGURE_16[series]
    crash_s = Random(f"{seed}/crash").uniform(0, election.heartbeat_s)
    return 1000 * (elect(election, seed).after_s - crash_s)


# AvailSim (dissertation chapter 9): elections over a wide area, with fresh timers and infinitely fast disks.
#
# Five servers, one-way latency of 30 to 40 ms, timeouts of 300 to 600 ms; it ends when a candidate has its majority.
# Where logs differ they all have different lengths, so two of the survivors cannot win.

AVAILSIM: Final = {
    f"{'logs differ' if unequal else 'equal logs'}, {failed} failed": Election(
        servers=5, failed=failed, unequal=unequal, timeout_min_s=0.3, timeout_max_s=0.6, delay=Uniform(0.03, 0.04)
    )
    for unequal in (False, True)
    for failed in (0, 1, 2)
}


def majority_ms(series: str, seed: int) -> float:
    """The time until a candidate has its majority, in ms."""
    return 1000 * elect(AVAILSIM[series], seed).after_s


# Split votes (dissertation section 9.1): how often a first election fails, with a fixed latency.
#
# Timeouts are drawn from [1, 2]; the latency is one way. The probability is a binomial tail and needs no simulation:
# the experiment checks the simulator.


def _splits(election: Election, seed: int) -> Measured:
    return Measured((float(elect(election, seed).terms > 1),))


def _split_votes(servers: int, failed: int, latency: float) -> Part:
    """`latency`: as a share of the range of the timeouts."""
    election = Election(
        servers, failed, unequal=False, timeout_min_s=1.0, timeout_max_s=2.0, delay=Uniform(latency, latency)
    )
    p = split_probability(servers, failed, latency)
    return Part(partial(_splits, election), (Expected("share of split votes", p, 0, "", sqrt(p * (1 - p))),))


SPLIT_VOTES: Final = {  # of 18 series one is outside by chance in 120 runs
    f"{servers} servers, {failed} failed, latency {latency:.0%}": _split_votes(servers, failed, latency)
    for servers, failed in ((3, 1), (5, 1), (5, 2), (7, 1), (9, 2), (9, 4))
    for latency in (0.05, 0.1, 0.2)
}
