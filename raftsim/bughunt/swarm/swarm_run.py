"""One run of the swarm: everything in it is drawn from the seed, and it must end well.

First a storm, with clients at work: safety. Then all faults are mended, or only those of a random majority while the
rest stays broken. The healthy servers must converge within a bound, and serve: liveness. In the end every acknowledged
write must be there, or have been replaced, and the clients' history must be linearizable.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from hashlib import blake2b
from random import Random
from typing import Any, Final, Literal

from raftsim import __version__
from raftsim.bughunt.swarm import client_requests, final_repair
from raftsim.bughunt.swarm.blocks import Block, find_block, holds_committed_log
from raftsim.bughunt.swarm.change_faults import ChangeFaults
from raftsim.bughunt.swarm.cluster_queries import all_voters_have_their_disks
from raftsim.bughunt.swarm.coverage import KILLED_FOR_GOOD, SLOW_FAILOVER
from raftsim.bughunt.swarm.fault_schedule import Steadiness, Storm
from raftsim.bughunt.swarm.final_repair import demand
from raftsim.bughunt.swarm.slow_network import fail_over_on_slow_network
from raftsim.bughunt.swarm.stale_data import maybe_restart_with_stale_data
from raftsim.check import UNKNOWN, Map, linearizable
from raftsim.check.client_history.client_guarantees import LINEARIZABILITY, exactly_once, freshness, lost_writes
from raftsim.check.violation import InvariantViolated, Violation, violation_message
from raftsim.machine.base import Machine
from raftsim.server.requests import OK, TransferLeadership
from raftsim.sim.clients import Clients, Load
from raftsim.sim.server_config import Observer
from raftsim.sim.workload import ITEM, Mix
from raftsim.trace.event_json import plain
from raftsim.trace.events import Event
from raftsim.trace.file import Header, TraceWriter

STORM_S: Final = 60.0
SIZES: Final = (1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 5, 6, 7)
RETURN_S: Final = 10.0  # until a server that lost its disk has its vote again
SLOW_FAILOVER_SHARE: Final = 0.5  # of the runs
LINES: Final = 1024  # that are added to the digest at once
# The limit for the events of a run: thirty times the maximum of a hundred runs. More is an avalanche of messages.
MOST_EVENTS: Final = 1_000_000
MOST_EVENTS_PER_S: Final = 30_000
IDLE_S: Final = 20.0  # until the last call has ended: more than any client's patience and any server's

UNAVOIDABLE_BLOCK: Final = "unavoidable block"
TRACE_NAME: Final = "swarm"  # stands in the header of a trace, in place of a scenario's name

Verdict = Literal["pass", "violated", "undecided", "unrecoverable", "blocked"]


@dataclass(frozen=True, slots=True)
class Ending:
    """The result of a run. `judge` and `text` say which check failed or could not be decided, and why.

    `unrecoverable` is no bug: it came after more disks were lost than leave a quorum's copies, and `text` names them.
    Neither is `blocked`: a membership change raced a failure that the leader couldn't see yet (blocks.py).
    `facts` counts rare events. `drawn` has the random choices of the run as plain data. The same seed gives the same
    ending, including `digest`.
    """

    verdict: Verdict
    judge: str
    text: str
    facts: Mapping[str, int]
    drawn: Mapping[str, Any]
    operations: int
    events: int
    virtual_s: float
    digest: str


def play(
    seed: int, for_s: float = STORM_S, *, keep_copies: bool = True, machine: Callable[[], Machine] | None = None
) -> Ending:
    """Play the run of `seed`, with `for_s` seconds of faults in virtual time.

    `machine` makes an own state machine, in place of Nomad's variables. Without `keep_copies` disks are lost beyond
    repair, too; a failure after that is `unrecoverable`, which is correct.
    """
    return Run(seed, keep_copies=keep_copies, machine=machine).play(for_s)


def play_traced(
    seed: int, for_s: float, path: str, mutant: str = "", machine: Callable[[], Machine] | None = None
) -> tuple[Ending, Violation | None]:
    """As `play`, and write every event to the file `path`. Its header names the planted bug `mutant`.

    Also returns the first violation that the judges of the servers found. Raises OSError when the file cannot be
    written.
    """
    # Its servers and settings are drawn as well, and the file begins with them.
    storm = Run(seed, machine=machine).storm
    settings = storm.weather.settings
    header = Header(
        file=TRACE_NAME,
        scenario="",
        seed=seed,
        servers=dict(storm.world.ids),
        version=__version__,
        mutant=mutant,
        lease_s=settings.lease_s if settings.lease_reads else 0.0,
        uncommitted_bytes=settings.max_uncommitted_bytes,
    )
    with TraceWriter(path, header) as trace:
        run = Run(seed, [trace], machine=machine)
        ending = run.play(for_s)
        broken = ending.verdict == "violated"
        reason = violation_message(ending.judge, ending.text) if broken else ending.text
        trace.end(ending.verdict, reason, run.world.judged)
    return ending, next(iter(run.world.violations), None)


class Run:
    """One run of the swarm, to be played once. The `observers` are called with every event of its `storm`."""

    def __init__(
        self,
        seed: int,
        observers: Iterable[Observer] = (),
        *,
        keep_copies: bool = True,
        machine: Callable[[], Machine] | None = None,
    ) -> None:
        rng = Random(f"{seed}/swarm")
        self._seed = seed
        self._hash = blake2b(digest_size=16)
        self._lines: list[str] = []  # not in the digest yet
        self._told = 0  # events that are in the digest
        self._time = -1.0  # of the last event
        self._stamp = ""  # that time as text, cached because many events have the same time
        steady = {
            "up_s": rng.choice([0, 0.2, 2]),
            "down_s": rng.choice([0, 0.2, 2]),
            "windows": rng.choice([0, 0.5, 1]),
        }
        self.steadiness = Steadiness(**steady)
        self.load = _load(rng)
        self.storm = Storm(
            seed,
            sizes=SIZES,
            steadiness=self.steadiness,
            keep_copies=keep_copies,
            observers=[self._note, *observers],
            machine=machine,
        )
        self.world = self.storm.world
        self._servers = len(self.world.names)
        self.broken = self._broken(rng)
        self.clients = Clients(self.world, self.load, seed, samples=self.world.samples)
        self._rng = rng

    def play(self, for_s: float) -> Ending:
        try:
            verdict, judge, text = self._play(for_s)
        except InvariantViolated as violated:
            violation = violated.violation
            verdict = "violated"
            judge = violation.invariant
            text = violation.detail
            if beyond := self.storm.losses.beyond:
                verdict = "unrecoverable"
                text = f"{beyond}; {text}"
        history = self.clients.history()
        self._lines.extend(f"{operation}\n" for operation in history)
        self._flush()
        return Ending(
            verdict=verdict,
            judge=judge,
            text=text,
            facts=dict(sorted(self.storm.seen.items())),
            drawn=self._drawn(for_s),
            operations=len(history),
            events=self.world.events,
            virtual_s=self.world.now,
            digest=self._hash.hexdigest(),
        )

    def _play(self, for_s: float) -> tuple[Verdict, str, str]:
        """Return the verdict, and the check and the reason unless it's a pass. Raises InvariantViolated."""
        world, storm = self.world, self.storm
        storm.storm(for_s)
        faults = ChangeFaults(world, storm.weather.settings, storm.losses, self._seed)
        if storm.changing:
            faults.strike()
        elif storm.weather.change and self._rng.random() < 0.5:
            faults.inject(faults.remove_healthy_voters)
        if storm.losses.dead:
            storm.seen[KILLED_FOR_GOOD] = len(storm.losses.dead)
        self.clients.stop()
        block = None
        if self._with_the_leader():
            self._recover_with_a_majority()
        else:
            block = self._recover_with_all_survivors()
        idle = world.run_until(lambda: self.clients.idle, IDLE_S)
        demand(world, idle, final_repair.SERVICE, "a client never has an answer, not even that there is none")

        if world.reference is None:  # which has compared all answers
            undecided = self._check_clients(self._final() if block is None else None)
            if undecided:
                return "undecided", LINEARIZABILITY, undecided
        if block is not None:
            return "blocked", UNAVOIDABLE_BLOCK, str(block)

        if self._rng.random() < SLOW_FAILOVER_SHARE:
            storm.seen[SLOW_FAILOVER] += 1
            final_repair.converge(world, self._unavailable)
            fail_over_on_slow_network(world, storm.weather.settings, self._rng, self._unavailable)
        if not self.broken:
            maybe_restart_with_stale_data(world, storm.losses, self._servers, self._seed)
            faults.refuse_for_ever()
            faults.lose_majority()
        return "pass", "", ""

    @property
    def _unavailable(self) -> frozenset[str]:
        """The servers that the cluster has to do without after the storm."""
        return self.broken.union(self.storm.losses.dead)

    def _recover_with_all_survivors(self) -> Block | None:
        """Repair every server that isn't dead, and check that the cluster works. Return an unavoidable block."""
        world = self.world
        weather = self.storm.weather
        losses = self.storm.losses
        final_repair.repair(world, losses.dead, losses.corrupt)
        block = find_block(world, losses)
        if block is not None:
            demand(world, block.unavoidable, final_repair.CONVERGENCE, f"avoidable block: {block}")
            demand(world, holds_committed_log(world), final_repair.DURABILITY, "no server has all committed entries")
            return block
        # A wiped server has heard of no leader yet, so a removed one can disturb the others through it.
        through_wiped = weather.wipe > 0 and not weather.settings.pre_vote
        final_repair.recover(world, retire=not weather.protected or through_wiped, dead=losses.dead)
        returned = world.run_until(lambda: all_voters_have_their_disks(world, losses.dead), RETURN_S)
        demand(world, returned, final_repair.CONVERGENCE, "a lost vote is not given back")
        return None

    def _recover_with_a_majority(self) -> None:
        """Repair all servers except the `broken` ones, and check that the cluster works."""
        world, broken = self.world, self.broken
        final_repair.mend(world, broken)
        for name in sorted(broken):
            self._break_for_good(name)
        world.run(final_repair.CALM_S)
        self._hand_over_to_the_broken()
        well = next(name for name in world.names if name not in broken)
        # This write shows a leader that its disk hangs. It may be lost.
        world.ask(well, client_requests.write(world, "first", ""))
        final_repair.converge(world, broken)
        final_repair.serve(world, broken)

    def _break_for_good(self, name: str) -> None:
        """Break a server for the rest of the run: it is dead, frozen or cut off.

        With check-quorum there are two more ways: its disk hangs, or only one other server, which is no quorum, can
        reach it. Without check-quorum such a leader would stay in office for ever. Without pre-vote such a candidate
        raises the term of that other server for ever, and each time the leader resigns. Then not even that server can
        reach it.
        """
        world, settings = self.world, self.storm.weather.settings
        ways = ["dead", "frozen", "alone"]
        if settings.check_quorum:
            ways.append("stuck")
            if len(world.names) > 3:
                ways.append("bridged")
        how = self._rng.choice(ways)
        if how == "stuck":
            world.disk(name).stall()
            return
        if name in world.alive and how == "dead":
            world.crash(name)
        elif name in world.alive and how == "frozen" and not world.hosts[name].paused:
            world.pause(name)
        bridge = self._rng.choice([other for other in world.names if other not in self.broken])
        for other in world.names:
            is_bridge = other == bridge and how == "bridged" and settings.pre_vote
            if other != name and not is_bridge:
                world.cut(name, other)
                world.cut(other, name)

    def _hand_over_to_the_broken(self) -> None:
        """Sometimes ask for a transfer of leadership to a broken server. It fails, and must not stop the others."""
        world, leader = self.world, self.world.leader()
        if leader is not None and self._rng.random() < 0.5:
            world.submit(leader, TransferLeadership(id=world.ids[min(self.broken)]))

    def _final(self) -> dict[str, Any]:
        """The last value of every key of the clients."""
        final = {}
        for key in self.load.mix.names():
            outcome = self.world.ask(final_repair.elected(self.world), client_requests.get(key))
            demand(
                self.world, outcome.kind == OK, final_repair.SERVICE, f"a last read: {outcome.kind}, {outcome.reason}"
            )
            variable = outcome.value["variable"]
            final[key] = variable and variable["Items"][ITEM]
        return final

    def _check_clients(self, final: Mapping[str, Any] | None) -> str:
        """Check the clients' history, and the `final` values if the cluster could be read. Raises InvariantViolated.

        Return the reason if linearizability couldn't be decided, or else an empty string.
        """
        history = self.clients.history()
        model = Map()
        world = self.world
        violations = [*freshness(history, model), *exactly_once(history, model)]
        if final is not None:
            violations += lost_writes(history, final, world.now, model)
        if violations:
            raise InvariantViolated(violations[0])
        judgement = linearizable(history, model)
        demand(world, judgement.verdict != "violated", LINEARIZABILITY, str(judgement))
        return str(judgement) if judgement.verdict == UNKNOWN else ""

    def _broken(self, rng: Random) -> frozenset[str]:
        """Choose a minority that stays broken after the storm. Runs with changes lose servers during it instead."""
        weather, names = self.storm.weather, self.world.names
        most = (len(names) - 1) // 2
        if weather.change or weather.wipe or not self.storm.founded or not most or rng.random() < 0.3:
            return frozenset()
        return frozenset(rng.sample(names, rng.randint(1, most)))

    def _with_the_leader(self) -> frozenset[str]:
        """The servers that stay broken. Half of the time the present leader is one of them, because its loss matters
        most.
        """
        leader = self.world.leader()
        if self.broken and leader is not None and self._rng.random() < 0.5:
            self.broken = (self.broken - {min(self.broken)}) | {leader}
        return self.broken

    def _drawn(self, for_s: float) -> dict[str, Any]:
        storm = self.storm
        drawn = {
            "servers": self._servers,
            "storm_s": for_s,
            "founded": storm.founded,
            "disk_form": storm.form,
            "disk_faults": storm.disk_faults,
            "clock_drift": storm.drift,
            "stay_broken": sorted(self.broken),
            "weather": storm.weather,
            "steadiness": self.steadiness,
            "load": self.load,
        }
        settings: dict[str, Any] = plain(drawn)
        return settings

    def _note(self, event: Event) -> None:
        if event.time != self._time:
            self._time = event.time
            self._stamp = repr(event.time)
        self._lines.append(f"{self._stamp} {event.node} {event.kind}\n")
        if len(self._lines) == LINES:
            self._flush()
            self._told += LINES
            if self._told > MOST_EVENTS + MOST_EVENTS_PER_S * event.time:
                sentence = f"the servers never come to rest: {self._told} events"
                self.world.violations.append(Violation(final_repair.CONVERGENCE, event.time, "", sentence))

    def _flush(self) -> None:
        self._hash.update("".join(self._lines).encode())
        self._lines.clear()


def _load(rng: Random) -> Load:
    """Random numbers of clients and settings; together they send a few requests a second, or a few dozen."""
    clients = rng.choice([1, 2, 4, 8])
    rate = rng.choice([3, 12, 36])
    answer_timeout_s, patience_s = rng.choice([(0.05, 0.2), (0.5, 5.0), (2.0, 5.0)])
    # An open loop sends requests even if the cluster cannot answer, which is slow to simulate: not too often.
    open_loop = rng.random() < 0.3
    return Load(
        clients=clients,
        mix=Mix(
            keys=rng.choice([1, 2, 4, 8]),
            deletes=rng.choice([0, 1]),
            cas=rng.choice([0, 4]),
            lists=rng.choice([0, 0, 1]),
        ),
        sessions=rng.random() < 0.7,
        open_loop_interval_s=clients / min(rate, 6) if open_loop else None,
        think_s=clients / rate,
        answer_timeout_s=answer_timeout_s,
        patience_s=patience_s,
    )
