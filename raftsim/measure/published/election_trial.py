"""Simulate a single leader election and measure how long it takes."""

from dataclasses import dataclass
from random import Random
from typing import Final

from raftsim.raft.config import Config
from raftsim.raft.log import CONFIG, NOOP, Entry, HardState, Restored
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings
from raftsim.server.faults.delays import Delay
from raftsim.server.faults.link_model import NetworkModel
from raftsim.sim.disk import DiskModel
from raftsim.sim.world import World

# Election time limit in virtual time, after which the trial assumes that no leader can be elected.
MAX_WAIT_S: Final = 3600.0


@dataclass(frozen=True, slots=True)
class Election:
    """The parameters for one trial.

    By default, servers follow only the rules in the Raft paper. Setting `pre_vote` also enables check-quorum and leader
    stickiness, which matches raftsim's defaults. In both cases, a dead leader is only detected by an election timeout.

    - `servers` is the size of the configuration, and `failed` of those servers are permanently down.
    - `unequal` gives each surviving server a longer log than the previous one. The server with the shortest log can't
      win, and no server gets a vote from one with a longer log.
    - `synchronized` starts each timer when the last heartbeat, sent at time 0, arrives. Otherwise, all timers start at
      time 0.
    - `heard` ends the trial when all the other servers have heard from the new leader. Otherwise, it ends as soon as a
      candidate wins.
    """

    servers: int
    failed: int
    unequal: bool
    timeout_min_s: float
    timeout_max_s: float
    delay: Delay  # one-way latency
    write_min_s: float = 0.0
    write_max_s: float = 0.0
    synchronized: bool = False
    heard: bool = False
    pre_vote: bool = False

    @property
    def heartbeat_s(self) -> float:
        return self.timeout_min_s / 2


@dataclass(frozen=True, slots=True)
class ElectionResult:
    """The result of a trial. `after_s` is when the election finished, and `terms` is the number of elections held."""

    after_s: float
    terms: int


def elect(election: Election, seed: int) -> ElectionResult:
    """Run one trial. The same seed always gives the same result."""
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

    def initial_log(name: str, config: Config) -> Restored:
        extra_entries = names.index(name) if election.unequal else 0
        return _log(config, 1 + extra_entries)

    world = World(
        names,
        seed=seed,
        settings=settings,
        network=NetworkModel(election.delay),
        disk=DiskModel(election.write_min_s, election.write_max_s),
        checkers=False,
        down=names,
        held=initial_log,
    )
    for arrival_s, name in _arrivals(election, up, Random(f"{seed}/last heartbeat")):
        world.run(arrival_s - world.now)
        world.restart(name)

    def leader() -> Raft | None:
        return next((raft for raft in _rafts(world, up) if raft.role == LEADER), None)

    def is_finished() -> bool:
        winner = leader()
        if winner is None or not election.heard:
            return winner is not None
        return all(raft.leader == winner.id and raft.term == winner.term for raft in _rafts(world, up))

    world.run_until(is_finished, MAX_WAIT_S)
    winner = leader()
    if winner is None:
        raise ValueError(f"no leader was elected within {MAX_WAIT_S:.0f} s")
    return ElectionResult(world.now, winner.term - 1)


def _rafts(world: World, names: list[str]) -> list[Raft]:
    return [node.raft for name in names if (node := world.hosts[name].node) is not None]


def _log(config: Config, entries: int) -> Restored:
    """Return a log from term 1, as left behind by a crashed leader."""
    return Restored(HardState(1), [Entry(0, CONFIG, config), *[Entry(1, NOOP)] * entries])


def _arrivals(election: Election, up: list[str], rng: Random) -> list[tuple[float, str]]:
    """Return the time at which each server's election timer starts."""
    if not election.synchronized:
        return [(0.0, name) for name in up]
    return sorted((election.delay.draw(rng), name) for name in up)
