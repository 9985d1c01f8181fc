"""A single swarm run, which is generated entirely from its seed and must pass every check.

The first phase tests safety by injecting a storm of faults under client load. The second phase tests liveness. It
clears the faults on either all servers or a random majority, and the healthy servers must then converge within a time
limit and serve requests. Finally, every acknowledged write must still be present or have been overwritten, and the
client history must be linearizable.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from hashlib import blake2b
from math import inf
from random import Random
from typing import Any, Final, Literal

from raftsim import __version__
from raftsim.bughunt.swarm import client_requests, final_repair
from raftsim.bughunt.swarm.blocks import Block, find_block, holds_committed_log
from raftsim.bughunt.swarm.change_faults import ChangeFaults
from raftsim.bughunt.swarm.cluster_queries import all_voters_have_their_disks
from raftsim.bughunt.swarm.coverage import KILLED_PERMANENTLY, SLOW_CATCH_UP, SLOW_FAILOVER
from raftsim.bughunt.swarm.fault_scheduler import FaultScheduler, MinDurations
from raftsim.bughunt.swarm.final_repair import require
from raftsim.bughunt.swarm.slow_catch_up import allows_large_values, catch_up_on_slow_link
from raftsim.bughunt.swarm.slow_network import fail_over_on_slow_network
from raftsim.bughunt.swarm.stale_data import maybe_restart_with_stale_data
from raftsim.check import UNKNOWN, Map, linearizable
from raftsim.check.client_history.client_guarantees import LINEARIZABILITY, exactly_once, freshness, lost_writes
from raftsim.check.violation import InvariantViolated, Violation, violation_message
from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds.disks import StallDisk
from raftsim.faults.kinds.links import CutLinks, Isolate
from raftsim.faults.kinds.processes import Crash, Pause
from raftsim.faults.partition_shapes import links_around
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
REGAIN_VOTE_S: Final = 10.0  # time limit for a server that lost its disk to regain its vote
SLOW_FAILOVER_SHARE: Final = 0.5  # the fraction of runs that test a slow failover
LINES: Final = 1024  # how many lines are added to the digest at a time
# The event limit is 30 times the maximum seen in 100 runs. Exceeding it indicates a runaway message loop.
EVENT_LIMIT: Final = 1_000_000
EVENT_LIMIT_PER_S: Final = 30_000
IDLE_S: Final = 20.0  # time limit for the last client call (longer than every client and server timeout)

UNAVOIDABLE_BLOCK: Final = "unavoidable block"
TRACE_NAME: Final = "swarm"  # used in the trace header instead of a scenario name

Verdict = Literal["pass", "violated", "undecided", "unrecoverable", "blocked"]


@dataclass(frozen=True, slots=True)
class RunResult:
    """The result of a run. `failed_check` is the check that failed or was undecided, and `text` explains why.

    Two verdicts don't indicate a bug. `unrecoverable` means that the failure came after too many disks were lost to
    leave a quorum, and `text` lists those disks. `blocked` means that a membership change depends on a server that
    failed right after confirming it (see blocks.py).

    `facts` counts rare events, and `drawn` holds the run's random choices as plain data. A given seed always produces
    the same result, including `digest`.
    """

    verdict: Verdict
    judge: str  # `failed_check`, under the name that `dataclasses.asdict` and `replace` must keep
    text: str
    facts: Mapping[str, int]
    drawn: Mapping[str, Any]
    operations: int
    events: int
    virtual_s: float
    digest: str

    @property
    def failed_check(self) -> str:
        """The name of the check that failed, if any."""
        return self.judge


def run(
    seed: int, for_s: float = STORM_S, *, keep_copies: bool = True, machine: Callable[[], Machine] | None = None
) -> RunResult:
    """Run the swarm with `seed`, injecting faults for `for_s` seconds of virtual time.

    `machine` creates a custom state machine to use instead of Nomad's variables. With `keep_copies=False`, the run may
    lose more disks than the cluster can tolerate. A failure after that point is expected, and is reported as
    `unrecoverable`.
    """
    return Run(seed, keep_copies=keep_copies, machine=machine).execute(for_s)


# Aliases (see docs/reference/compatibility.md)
play = run
Ending = RunResult


def run_traced(
    seed: int, for_s: float, path: str, mutant: str = "", machine: Callable[[], Machine] | None = None
) -> tuple[RunResult, Violation | None]:
    """Like `run`, but also write every event to a trace at `path`, with `mutant` recorded in the header.

    Returns the result along with the first violation that the server checkers found. Raises OSError if the file can't
    be written.
    """
    # The header needs the servers and settings, which are also generated from the seed.
    scheduler = Run(seed, machine=machine).scheduler
    settings = scheduler.fault_mix.settings
    header = Header(
        file=TRACE_NAME,
        scenario="",
        seed=seed,
        servers=dict(scheduler.world.ids),
        version=__version__,
        mutant=mutant,
        lease_s=settings.lease_s if settings.lease_reads else 0.0,
        uncommitted_bytes=settings.max_uncommitted_bytes,
        command_bytes=scheduler.fault_mix.node_settings.max_command_bytes,
        pending_requests=scheduler.fault_mix.node_settings.max_pending_requests,
    )
    with TraceWriter(path, header) as trace:
        traced = Run(seed, [trace], machine=machine)
        result = traced.execute(for_s)
        violated = result.verdict == "violated"
        reason = violation_message(result.failed_check, result.text) if violated else result.text
        trace.end(result.verdict, reason, traced.world.first_checked)
    return result, next(iter(traced.world.violations), None)


play_traced = run_traced  # an alias


class Run:
    """A swarm run, which can only be executed once. The `observers` are called with every event."""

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
        self._lines: list[str] = []  # not yet added to the digest
        self._hashed_events = 0  # the number of events in the digest
        self._time = -1.0  # the time of the last event
        self._stamp = ""  # the formatted timestamp, cached because many events share it
        durations = {
            "up_s": rng.choice([0, 0.2, 2]),
            "down_s": rng.choice([0, 0.2, 2]),
            "windows": rng.choice([0, 0.5, 1]),
        }
        self.min_durations = MinDurations(**durations)
        self.load = _load(rng)
        self.scheduler = FaultScheduler(
            seed,
            sizes=SIZES,
            min_durations=self.min_durations,
            keep_copies=keep_copies,
            observers=[self._hash_event, *observers],
            machine=machine,
        )
        self.world = self.scheduler.world
        self._servers = len(self.world.names)
        self.broken = self._choose_broken(rng)
        self.clients = Clients(self.world, self.load, seed, samples=self.world.samples)
        self._rng = rng

    def play(self, for_s: float) -> RunResult:
        """An alias of `execute`."""
        return self.execute(for_s)

    def execute(self, for_s: float) -> RunResult:
        try:
            verdict, failed_check, text = self._execute(for_s)
        except InvariantViolated as error:
            violation = error.violation
            verdict = "violated"
            failed_check = violation.invariant
            text = violation.detail
            if quorum_loss := self.scheduler.losses.quorum_loss:
                verdict = "unrecoverable"
                text = f"{quorum_loss}; {text}"
        history = self.clients.history()
        self._lines.extend(f"{operation}\n" for operation in history)
        self._flush()
        return RunResult(
            verdict=verdict,
            judge=failed_check,
            text=text,
            facts=dict(sorted(self.scheduler.seen.items())),
            drawn=self._drawn(for_s),
            operations=len(history),
            events=self.world.events,
            virtual_s=self.world.now,
            digest=self._hash.hexdigest(),
        )

    def _execute(self, for_s: float) -> tuple[Verdict, str, str]:
        """Return the verdict and, unless it's a pass, the check and the reason. Raises InvariantViolated."""
        world, scheduler = self.world, self.scheduler
        scheduler.inject_faults(for_s)
        faults = ChangeFaults(world, scheduler.fault_mix.settings, scheduler.losses, self._seed)
        if scheduler.changing:
            faults.inject_all()
        elif scheduler.fault_mix.change and self._rng.random() < 0.5:
            faults.inject(faults.remove_healthy_voters)
        if scheduler.losses.dead:
            scheduler.seen[KILLED_PERMANENTLY] = len(scheduler.losses.dead)
        self.clients.stop()
        block = None
        if self._maybe_include_leader():
            self._recover_with_a_majority()
        else:
            block = self._recover_with_all_survivors()
        idle = world.run_until(lambda: self.clients.idle, IDLE_S)
        require(world, idle, final_repair.SERVICE, "a client operation never completed, not even with an error")

        if world.reference is None:  # a reference machine would already have checked every response
            undecided = self._check_clients(self._final_values() if block is None else None)
            if undecided:
                return "undecided", LINEARIZABILITY, undecided
        if block is not None:
            return "blocked", UNAVOIDABLE_BLOCK, str(block)

        if self._rng.random() < SLOW_FAILOVER_SHARE:
            scheduler.seen[SLOW_FAILOVER] += 1
            final_repair.converge(world, self._unavailable)
            fail_over_on_slow_network(world, scheduler.fault_mix.settings, self._rng, self._unavailable)
        if world.samples is None and allows_large_values(scheduler.fault_mix):
            rng = Random(f"{self._seed}/slow catch-up")
            if catch_up_on_slow_link(world, scheduler.fault_mix, rng, self._unavailable):
                scheduler.seen[SLOW_CATCH_UP] += 1
        if not self.broken:
            maybe_restart_with_stale_data(world, scheduler.losses, self._servers, self._seed)
            faults.reject_all_appends()
            faults.lose_majority()
        return "pass", "", ""

    @property
    def _unavailable(self) -> frozenset[str]:
        """The servers that remain unavailable after the storm."""
        return self.broken.union(self.scheduler.losses.dead)

    def _recover_with_all_survivors(self) -> Block | None:
        """Repair every server that isn't dead, and check that the cluster works. Return any unavoidable block."""
        world = self.world
        fault_mix = self.scheduler.fault_mix
        losses = self.scheduler.losses
        final_repair.repair(world, losses.dead, losses.corrupt)
        block = find_block(world, losses)
        if block is not None:
            require(world, block.unavoidable, final_repair.CONVERGENCE, f"avoidable block: {block}")
            require(world, holds_committed_log(world), final_repair.DURABILITY, "no server has all committed entries")
            return block
        final_repair.recover(world, retire=not fault_mix.protected, dead=losses.dead)
        votes_restored = world.run_until(lambda: all_voters_have_their_disks(world, losses.dead), REGAIN_VOTE_S)
        require(world, votes_restored, final_repair.CONVERGENCE, "a server that lost its disk never regained its vote")
        return None

    def _recover_with_a_majority(self) -> None:
        """Repair all servers except the `broken` ones, and check that the cluster works."""
        world, broken = self.world, self.broken
        final_repair.clear_faults(world, broken)
        for name in sorted(broken):
            self._break_permanently(name)
        world.run(final_repair.QUIET_S)
        self._transfer_to_broken_server()
        healthy_server = next(name for name in world.names if name not in broken)
        # This write lets a leader discover that its disk has stalled. It's allowed to fail.
        world.request(healthy_server, client_requests.write(world, "first", ""))
        final_repair.converge(world, broken)
        final_repair.serve(world, broken)

    def _break_permanently(self, name: str) -> None:
        """Break a server for the rest of the run by killing, pausing, or isolating it.

        Check-quorum allows two more options: the server's disk stalls, or it can only reach one other server, which
        isn't a quorum. Without check-quorum, a leader in either situation would never step down.

        Without pre-vote, a candidate with a single link would keep raising its peer's term, forcing the leader to step
        down each time. In that case, the last link is cut as well.
        """
        world, settings = self.world, self.scheduler.fault_mix.settings
        faults: list[AnyFault | None] = [Crash(name), Pause(name), Isolate(name)]
        if settings.check_quorum:
            faults.append(StallDisk(name, inf))
            if len(world.names) > 3:
                faults.append(None)  # cut all links but one
        fault = self._rng.choice(faults)
        if fault is not None:
            world.faults.try_inject(fault)
        if isinstance(fault, StallDisk):
            return
        bridge = self._rng.choice([other for other in world.names if other not in self.broken])
        links = links_around([name], world.names)
        if fault is None and settings.pre_vote:
            links -= {(name, bridge), (bridge, name)}
        world.faults.inject(CutLinks(frozenset(links)))

    def _transfer_to_broken_server(self) -> None:
        """Sometimes request a leadership transfer to a broken server. Its failure must not stall the cluster."""
        world, leader = self.world, self.world.leader()
        if leader is not None and self._rng.random() < 0.5:
            world.submit(leader, TransferLeadership(id=world.ids[min(self.broken)]))

    def _final_values(self) -> dict[str, Any]:
        """Read the final value of every key that the clients used."""
        final = {}
        for key in self.load.mix.names():
            outcome = self.world.request(final_repair.elected(self.world), client_requests.get(key))
            require(
                self.world,
                outcome.kind == OK,
                final_repair.SERVICE,
                f"a final read failed ({outcome.kind}: {outcome.reason})",
            )
            variable = outcome.value["variable"]
            final[key] = variable and variable["Items"][ITEM]
        return final

    def _check_clients(self, final: Mapping[str, Any] | None) -> str:
        """Check the client history, and the `final` values if the cluster could be read. Raises InvariantViolated.

        Returns the reason if linearizability couldn't be decided, or an empty string otherwise.
        """
        history = self.clients.history()
        model = Map()
        world = self.world
        violations = [*freshness(history, model), *exactly_once(history, model)]
        if final is not None:
            violations += lost_writes(history, final, world.now, model)
        if violations:
            raise InvariantViolated(violations[0])
        result = linearizable(history, model)
        require(world, result.verdict != "violated", LINEARIZABILITY, str(result))
        return str(result) if result.verdict == UNKNOWN else ""

    def _choose_broken(self, rng: Random) -> frozenset[str]:
        """Choose a minority that stays broken after the storm.

        Runs with membership changes lose servers during the storm instead.
        """
        fault_mix, names = self.scheduler.fault_mix, self.world.names
        max_broken = (len(names) - 1) // 2
        if fault_mix.change or fault_mix.wipe or not self.scheduler.founded or not max_broken or rng.random() < 0.3:
            return frozenset()
        return frozenset(rng.sample(names, rng.randint(1, max_broken)))

    def _maybe_include_leader(self) -> frozenset[str]:
        """Return the servers that stay broken. Half the time, include the leader, since losing it matters most."""
        leader = self.world.leader()
        if self.broken and leader is not None and self._rng.random() < 0.5:
            self.broken = (self.broken - {min(self.broken)}) | {leader}
        return self.broken

    def _drawn(self, for_s: float) -> dict[str, Any]:
        scheduler = self.scheduler
        drawn = {
            "servers": self._servers,
            "storm_s": for_s,
            "founded": scheduler.founded,
            "disk_form": scheduler.form,
            "disk_faults": scheduler.disk_faults,
            "clock_drift": scheduler.drift,
            "stay_broken": sorted(self.broken),
            "weather": scheduler.fault_mix,
            "steadiness": self.min_durations,
            "load": self.load,
        }
        settings: dict[str, Any] = plain(drawn)
        return settings

    def _hash_event(self, event: Event) -> None:
        if event.time != self._time:
            self._time = event.time
            self._stamp = repr(event.time)
        self._lines.append(f"{self._stamp} {event.node} {event.kind}\n")
        if len(self._lines) == LINES:
            self._flush()
            self._hashed_events += LINES
            if self._hashed_events > EVENT_LIMIT + EVENT_LIMIT_PER_S * event.time:
                problem = f"the servers never went idle ({self._hashed_events} events)"
                self.world.violations.append(Violation(final_repair.CONVERGENCE, event.time, "", problem))

    def _flush(self) -> None:
        self._hash.update("".join(self._lines).encode())
        self._lines.clear()


def _load(rng: Random) -> Load:
    """Choose a random client load, ranging from a few to a few dozen requests per second in total."""
    clients = rng.choice([1, 2, 4, 8])
    rate = rng.choice([3, 12, 36])
    answer_timeout_s, patience_s = rng.choice([(0.05, 0.2), (0.5, 5.0), (2.0, 5.0)])
    # Open-loop clients keep sending even when the cluster can't respond. They're slow to simulate, so use them
    # sparingly.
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
