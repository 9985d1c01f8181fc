"""Executes the plan of a swarm run, which must pass every check. Search, replay, and shrinking all use `execute`.

The first phase tests safety by injecting a storm of faults under client load. The second phase tests liveness. It
clears the faults on either all servers or a random majority, and the healthy servers must then converge within a time
limit and serve requests. Finally, every acknowledged write must still be present or have been overwritten, and the
client history must be linearizable.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from functools import partial
from hashlib import blake2b
from typing import Any, Final, Literal

from raftsim import __version__
from raftsim.agent.import_state_machine import GivenMachine, NamedMachine
from raftsim.base.garbage_collection import rare_collections
from raftsim.bughunt.plans.run_plan import RunPlan
from raftsim.bughunt.swarm import client_requests, coverage, final_repair
from raftsim.bughunt.swarm.backups import without_restored_values
from raftsim.bughunt.swarm.closing_phases import ClosingPhases
from raftsim.bughunt.swarm.final_repair import require
from raftsim.bughunt.swarm.plan_generator import generate
from raftsim.bughunt.swarm.plan_validation import validate
from raftsim.bughunt.swarm.readers import Readers
from raftsim.bughunt.swarm.storm import Storm
from raftsim.check import UNKNOWN, Map, linearizable
from raftsim.check.client_history.client_guarantees import LINEARIZABILITY, exactly_once, freshness, lost_writes
from raftsim.check.violation import InvariantViolated, Violation, violation_message
from raftsim.machine.base import Machine
from raftsim.server.requests import OK
from raftsim.sim.clients import Clients
from raftsim.sim.hash_seed_check import REPLAY
from raftsim.sim.server_config import Observer
from raftsim.sim.workload import ITEM
from raftsim.storm.all_rules import stop_at_broken_rule
from raftsim.storm.fault_mix import FaultMix
from raftsim.storm.milestones import COUNTED
from raftsim.storm.run_setup import Setup
from raftsim.trace.event_json import plain
from raftsim.trace.events import Event
from raftsim.trace.file import Header, TraceWriter

# What every tier's swarm provides (see single_run/plan_runner.py), followed by the public names.
__all__ = ["FACTS", "STORM_S", "execute", "generate", "record", "trace_header", "validate"]
__all__ += ["RunResult", "run"]

FACTS: Final = (*coverage.FACTS, *COUNTED.values())
STORM_S: Final = 60.0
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

    Only the verdict `violated` indicates a bug. `undecided` means that the linearizability check was inconclusive, or
    that other processes couldn't replay a custom state machine's commands. `unrecoverable` means that the failure came
    after too many disks were lost to leave a quorum, and `text` lists those disks. `blocked` means that a membership
    change depends on a server that failed right after confirming it.

    `facts` counts rare events, and `drawn` holds the run's random choices as plain data. A given seed always produces
    the same result, including `digest`.
    """

    verdict: Verdict
    failed_check: str
    text: str
    facts: Mapping[str, int]
    drawn: Mapping[str, Any]
    operations: int
    events: int
    virtual_s: float
    digest: str


@dataclass(frozen=True, slots=True)
class Recording:
    """A result, along with what a trace or a report needs. `violation` is the first that the server checkers found."""

    result: RunResult
    violation: Violation | None
    first_checked: dict[str, float]
    checked: dict[str, int]  # the client operations that passed their checks, by their key in a report's `checked`
    logs: str = ""  # only agents have logs


def run(
    seed: int, for_s: float = STORM_S, *, keep_copies: bool = True, machine: Callable[[], Machine] | None = None
) -> RunResult:
    """Run the swarm with `seed`, injecting faults for `for_s` seconds of virtual time.

    `machine` creates a custom state machine to use instead of Nomad's variables. With `keep_copies=False`, the run may
    lose more disks than the cluster can tolerate. A failure after that point is expected, and is reported as
    `unrecoverable`.
    """
    return execute(_plan(seed, for_s, keep_copies), machine=machine)


def execute(
    plan: RunPlan, observers: Iterable[Observer] = (), machine: Callable[[], Machine] | None = None
) -> RunResult:
    """Run a valid plan. The `observers` are called with every event."""
    with rare_collections():
        return Execution(plan, observers, machine).result()


def record(plan: RunPlan, observers: Iterable[Observer], machine: Callable[[], Machine] | None = None) -> Recording:
    """Like `execute`, for `observers` that write or compare a trace."""
    execution = Execution(plan, observers, machine)
    result = execution.result()
    world = execution.world
    return Recording(result, next(iter(world.violations), None), world.first_checked, execution.checked)


def trace_header(plan: RunPlan, header: Header, machine: Callable[[], Machine] | None = None) -> Header:
    """Add the plan's servers and limits to a trace's header."""
    setup = _setup(plan, machine)
    settings, node_settings = setup.settings, setup.node_settings
    return replace(
        header,
        servers=dict(Storm(plan.seed, setup).world.ids),
        lease_s=settings.lease_s if settings.lease_reads else 0.0,
        uncommitted_bytes=settings.max_uncommitted_bytes,
        command_bytes=node_settings.max_command_bytes,
        pending_requests=node_settings.max_pending_requests,
    )


def reason_of(result: RunResult) -> str:
    """Return why a run didn't pass, including the name of any violated check."""
    return violation_message(result.failed_check, result.text) if result.verdict == "violated" else result.text


def run_traced(
    seed: int, for_s: float, path: str, mutant: str = "", machine: Callable[[], Machine] | None = None
) -> tuple[RunResult, Violation | None]:
    """Like `run`, but also write a trace to `path`, with `mutant` recorded in the header. Raises OSError."""
    plan = generate(seed, for_s)
    header = Header(TRACE_NAME, "", seed, {}, __version__, mutant)
    with TraceWriter(path, trace_header(plan, header, machine)) as trace:
        recording = record(plan, [trace], machine)
        trace.end(recording.result.verdict, reason_of(recording.result), recording.first_checked)
    return recording.result, recording.violation


def _plan(seed: int, storm_s: float, keep_copies: bool) -> RunPlan:
    plan = generate(seed, storm_s)
    return plan if keep_copies else replace(plan, setup={**plan.setup, "keep_copies": False})


def _setup(plan: RunPlan, machine: Callable[[], Machine] | None) -> Setup:
    # A custom state machine's commands can have any size, and its reference copy can't apply autopilot's commands.
    ignored = [] if machine is None else ["max_command_bytes", "autopilot", "stabilization_s", "min_quorum"]
    return Setup(**{key: value for key, value in plan.setup.items() if key not in ignored})


class Execution:
    """A plan's simulation, which starts running when you call `result`."""

    def __init__(self, plan: RunPlan, observers: Iterable[Observer], machine: Callable[[], Machine] | None) -> None:
        self._hash = blake2b(digest_size=16)
        self._lines: list[str] = []  # not yet added to the digest
        self._hashed_events = 0  # the number of events in the digest
        self._time = -1.0  # the time of the last event
        self._stamp = ""  # the formatted timestamp, cached because many events share it
        self._plan = plan
        if machine is not None and not isinstance(machine, NamedMachine | GivenMachine):
            machine = GivenMachine(partial(machine))  # Without `partial`, a class would get client sessions.
        self.setup = _setup(plan, machine)
        self._storm = Storm(plan.seed, self.setup, [self._hash_event, *observers], machine)
        self._closing = ClosingPhases(plan, self._storm)
        self.world = self._storm.world
        history = self._storm.losses.history
        stop_at_broken_rule(self.world, self._storm.raft_rules, history, autopilot=self.setup.autopilot)
        self.clients = Clients(self.world, self.setup.load, plan.seed, samples=self.world.samples)
        if self.setup.clients and self.world.samples is None:
            Readers(self.world, self.setup.load.mix.names(), plan.storm_s)
        self.checked: dict[str, int] = {}  # see Recording

    def result(self) -> RunResult:
        try:
            verdict, failed_check, text = self._execute()
        except InvariantViolated as error:
            violation = error.violation
            verdict = "violated"
            failed_check = violation.invariant
            text = violation.detail
            if quorum_loss := self._storm.losses.quorum_loss:
                verdict = "unrecoverable"
                text = f"{quorum_loss}; {text}"
        history = self.clients.history()
        self._lines.extend(f"{operation}\n" for operation in history)
        self._flush()
        return RunResult(
            verdict=verdict,
            failed_check=failed_check,
            text=text,
            facts=dict(sorted(self._storm.seen.items())),
            drawn=self._drawn(),
            operations=len(history),
            events=self.world.events,
            virtual_s=self.world.now,
            digest=self._hash.hexdigest(),
        )

    def _execute(self) -> tuple[Verdict, str, str]:
        """Return the verdict and, unless it's a pass, the check and the reason. Raises InvariantViolated."""
        world, storm = self.world, self._storm
        storm.run(self._plan)
        self._closing.inject_change_faults()
        self.clients.stop()
        storm.locks.stop()
        storm.backups.stop()
        block = self._closing.recover()
        idle = world.run_until(lambda: self.clients.idle, IDLE_S)
        require(world, idle, final_repair.SERVICE, "a client operation never completed, not even with an error")
        if block is None:
            storm.locks.require_available()
        storm.locks.check()

        if world.reference is None:  # a reference machine would already have checked every response
            undecided = self._check_clients(self._final_values() if block is None else None)
            if undecided:
                return "undecided", LINEARIZABILITY, undecided
        else:
            world.reference.check_hash_seeds(world.names[0])
            if world.violations:
                raise InvariantViolated(world.violations[0])
        if block is None:
            self._closing.test_recovered_cluster()
        if world.reference is not None and world.reference.skipped_replay:
            return "undecided", REPLAY, world.reference.skipped_replay
        return ("pass", "", "") if block is None else ("blocked", UNAVOIDABLE_BLOCK, str(block))

    def _final_values(self) -> dict[str, Any]:
        """Read the final value of every key that the clients used."""
        final = {}
        for key in self.setup.load.mix.names():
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
        history = [*self.clients.history(), *self._storm.backups.history()]
        history.sort(key=lambda operation: operation.called)
        model = Map()
        world = self.world
        violations = [*freshness(history, model), *exactly_once(without_restored_values(history), model)]
        if final is not None:
            violations += lost_writes(history, final, world.now, model)
        if violations:
            raise InvariantViolated(violations[0])
        completed = [operation.function for operation in history if operation.returned is not None]
        if final is not None:
            self.checked["acknowledged_writes"] = completed.count("put") + completed.count("delete")
            self.checked["keys_read_back"] = len(final)
        result = linearizable(history, model)
        require(world, result.verdict != "violated", LINEARIZABILITY, str(result))
        if result.verdict == UNKNOWN:
            return str(result)
        reads = completed.count("get") + completed.count("list")
        self.checked["linearizable_reads"] = reads
        self.checked["linearizable_writes"] = len(completed) - reads
        return ""

    def _drawn(self) -> dict[str, Any]:
        """Return the run's settings and the seed's fault probabilities, under their public JSON keys."""
        setup, mix = self.setup, FaultMix.draw(self._plan.seed)
        models = {key: getattr(setup, key) for key in ("network", "disk", "settings", "node_settings")}
        drawn = {
            "servers": setup.servers,
            "storm_s": self._plan.storm_s,
            "slot_s": setup.slot_s,
            "founded": setup.founded,
            "disk_form": setup.disk_form,
            "disk_faults": mix.disk_fault,
            "clock_drift": setup.clock_drift,
            "stay_broken": sorted(self._closing.broken),
            "weather": {**plain(mix), **models},
            "steadiness": {
                "type": "Steadiness",
                "up_s": setup.min_up_s,
                "down_s": setup.min_down_s,
                "windows": mix.windows,
            },
            "load": setup.load,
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
