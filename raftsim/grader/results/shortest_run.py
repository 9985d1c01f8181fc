"""Find the shortest run in which an implementation still violates the same invariant, and record it.

The search removes faults one at a time, and disables any message faults that aren't needed to reproduce the failure.
The recording of the final run includes a description of its faults, the line of the user's code that caused the
failure, and the corresponding trace event.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from io import StringIO
from itertools import count
from typing import Final, TextIO

from raftsim import __version__
from raftsim.check.ddmin import ddmin
from raftsim.check.violation import Violation
from raftsim.grader.invariants.rules import INDEXES_RISE, invariants
from raftsim.grader.loading.implementation import Implementation
from raftsim.grader.loading.program_process import MAX_PRINTED
from raftsim.grader.results.call_journal import CallJournal
from raftsim.grader.results.clues import Clue, Clues
from raftsim.grader.results.next_steps import Missing, missing_part
from raftsim.grader.simulating.fault_scheduler import Burst
from raftsim.grader.simulating.faults import Plan, PlannedFault
from raftsim.grader.simulating.link_faults import fault_steps
from raftsim.grader.simulating.run import Options, Run, RunResult
from raftsim.trace.event_json import plain
from raftsim.trace.events import ERROR, FAULT, PAUSE, RESUME, Event
from raftsim.trace.file import Header, TraceWriter
from raftsim.trace.highlights import highlights
from raftsim.trace.record import Record
from raftsim.trace.server_names import Names

MAX_CALLS: Final = 200_000  # maximum calls into the user's code per search; a typical run makes fewer than 1,000
MAX_LAB_CALLS: Final = 50_000  # calls into a lab solution are slower
TRIES: Final = 4  # number of variants to try for each smaller plan
LAST_PRINTED: Final = 10  # number of output lines to keep
LAST_DELAYS: Final = 3
OWN_NOTE: Final = "(raftsim: "  # starts each line that raftsim's own Go code prints


@dataclass(frozen=True, slots=True)
class Recorded:
    """A recorded run.

    `steps` lists the faults with their times in seconds. `event` is the number of the last relevant event.

    `clues` are the places in the user's code that explain the violation, with the most relevant one first. `missing` is
    what the implementation appears to lack. `printed` holds the last lines that the code printed, and `delays` holds
    raftsim's last notes about goroutines that it delayed. Both are empty if the output was streamed instead.
    """

    ending: RunResult
    steps: tuple[tuple[float, str], ...]
    clues: tuple[Clue, ...]
    missing: Missing | None
    event: int
    printed: tuple[str, ...]
    delays: tuple[str, ...]


class Search:
    """A search for the shortest failing run.

    `attempt` runs a plan, and returns its ending and whether it shows the failure. The search stops once its runs have
    made `max_calls` calls into the user's code.
    """

    def __init__(self, attempt: Callable[[Plan], tuple[RunResult, bool]], max_calls: int) -> None:
        self._attempt = attempt
        self._calls_left = max_calls
        self._best: Plan

    def shortest(self, plan: Plan) -> Plan:
        """Return the smallest subset of `plan` found that still fails."""
        self._best = plan
        self._fails(plan)  # drops the faults that come after the failure
        if not self._fails(Plan(self._best.faults)):
            for setting in ("loss", "duplicate", "late", "echo", "stall", "lazy_snapshots", "snapshot_time"):
                simpler = replace(self._best, **{setting: getattr(Plan(()), setting)})
                if simpler != self._best:
                    self._fails(simpler)
        ddmin(self._best.faults, lambda faults: self._fails(replace(self._best, faults=tuple(faults))))
        self._simplify_faults(lambda fault: replace(fault, commands=0))
        self._simplify_faults(lambda fault: replace(fault, comeback=False))
        return self._best

    def _simplify_faults(self, simplified: Callable[[PlannedFault], PlannedFault]) -> None:
        """Replace each fault with a simpler version, as long as the run still fails."""
        for fault in self._best.faults:
            faults = tuple(simplified(other) if other is fault else other for other in self._best.faults)
            if faults != self._best.faults:
                self._fails(replace(self._best, faults=faults))

    def _fails(self, plan: Plan) -> bool:
        """Return whether `plan` fails, and if so, keep it as the best plan so far.

        Removing a fault shifts all later random draws, so it may take a different variant to reproduce the same
        failure.
        """
        for variant in range(plan.variant, plan.variant + TRIES):
            if self._calls_left <= 0:
                return False
            ending, fails = self._attempt(replace(plan, variant=variant))
            self._calls_left -= ending.calls
            if fails:
                self._best = ending.plan
                return True
        return False


def shortest_violation(
    user: Implementation, seed: int, options: Options, invariant: str, progress: Callable[[int], None]
) -> Plan:
    """Return the seed's smallest plan found that violates `invariant`. `progress` gets the number of runs so far."""
    runs = count(1)

    def attempt(plan: Plan) -> tuple[RunResult, bool]:
        progress(next(runs))
        ending = Run(user, seed, options, plan).simulate()
        return ending, ending.violation is not None and ending.violation.invariant == invariant

    return Search(attempt, MAX_LAB_CALLS if user.is_lab else MAX_CALLS).shortest(Run(user, seed, options).plan)


def record(
    user: Implementation,
    seed: int,
    options: Options,
    plan: Plan,
    trace: str,
    source: str = "",
    output: TextIO | None = None,
) -> Recorded:
    """Simulate a run and write its trace.

    Anything that the user's code prints goes to `output`, prefixed with the time and the server name. `source` is
    recorded in the trace header instead of a scenario file. Raises OSError if the trace or `output` can't be written.
    """
    user = options.tested(user)
    names = (*options.names(seed), *options.spares(user, seed))
    places = CallJournal(user)
    observer = _FailureObserver(places)
    ids = {name: name for name in names}
    rules = [rule.name for rule in invariants(user.facts)]
    with TraceWriter(trace, Header(source, "", seed, ids, __version__, rules=rules)) as writer:
        run = observer.run = Run(places.user, seed, options, plan, observers=[writer, observer.observe], places=places)
        printed = _PrefixedOutput(output, run)
        with places.watching():
            ending = run.simulate(printed)
        clues = observer.clues(ending.violation) if ending.violation else ()
        if ending.violation:
            verdict = "violated"
            reason = f"invariant {ending.violation}{_code_note(clues)}"
        else:
            verdict = "unknown" if ending.undecided else "pass"
            reason = ending.undecided
        writer.end(verdict, reason, run.checkers.first_checked)
    if printed.error:
        raise printed.error
    steps = [*fault_steps(highlights(observer.faults), Names(ids))]
    steps += [(burst.time, _describe_burst(burst)) for burst in ending.bursts]
    steps.sort(key=lambda step: step[0])
    steps[:0] = [(0.0, condition) for condition in plan.conditions(run.cluster.timeout_s)]
    return Recorded(
        ending,
        (*steps,),
        clues=clues,
        missing=missing_part(run, options, ending.violation) if ending.violation else None,
        event=observer.event or observer.events,
        printed=() if output else (*printed.last,),
        delays=() if output else (*printed.delays,),
    )


def _describe_burst(burst: Burst) -> str:
    commands = "a command" if burst.commands == 1 else f"a burst of {burst.commands} commands"
    return f"{burst.server} receives {commands}"


def _code_note(clues: Sequence[Clue]) -> str:
    """Describe the first clue for the trace's ending, which the web UI shows above the run."""
    if not clues:
        return ""
    clue = clues[0]
    code = f": {clue.excerpt.code}" if clue.excerpt.code else ""
    return f". In your code: {clue.place or clue.action}{code}"


class _FailureObserver:
    """Observes a run to collect its faults, and the event and source location at which an invariant was violated."""

    def __init__(self, journal: CallJournal) -> None:
        self._journal = journal
        self.run: Run
        self.faults: list[Record] = []
        self.events = 0
        self.event = 0
        self._event_clues: list[Clue] = []

    def observe(self, event: Event) -> None:
        """Handle an event after the checkers have seen it."""
        self.events += 1
        if self.event:
            return
        if event.kind in (FAULT, PAUSE, RESUME):
            fields = plain(event.subject)
            self.faults.append(Record(event.time, self.events, event.node, event.kind, None, fields))
        if violations := self.run.checkers.violations:
            self.event = self.events
            clues = Clues(self._journal, self.run.world)
            if violations[0].invariant in INDEXES_RISE:  # found between two events, so this one is unrelated
                self._event_clues = clues.for_falling_index(violations[0])
            elif event.node:
                self._event_clues = clues.for_event(event.node, self._place(event))

    def clues(self, violation: Violation) -> tuple[Clue, ...]:
        """Return the clues for the violation that ended the run."""
        clues = Clues(self._journal, self.run.world)
        if self.run.is_livelocked:
            return (*clues.for_event(self.run.cluster.running_server, ""),)
        return (*(self._event_clues or clues.for_ending(violation)),)

    def _place(self, event: Event) -> str:
        tracebacks = self.run.cluster.tracebacks
        if event.kind == ERROR and tracebacks:
            return self._journal.files.innermost_frame(tracebacks[-1])
        return self.run.world.hosts[event.node].place


class _PrefixedOutput(StringIO):
    """A stream that prefixes each line with the time and the server name.

    `last` holds the user's most recent lines. raftsim's own notes go to `delays`, so that they can't displace those.
    """

    def __init__(self, output: TextIO | None, run: Run) -> None:
        super().__init__()
        self._output = output
        self._run = run
        self.last: deque[str] = deque(maxlen=LAST_PRINTED)
        self.delays: deque[str] = deque(maxlen=LAST_DELAYS)
        self.error: OSError | None = None  # why `output` stopped accepting text, such as a closed pipe
        self._unfinished: deque[str] | None = None  # the queue whose last line has no newline yet

    def write(self, text: str) -> int:
        for line in text.encode(errors="backslashreplace").decode().splitlines(keepends=True):
            lines = self._unfinished
            prefix = ""
            if lines is None:
                prefix = f"{self._run.world.now:9.3f}s  {self._run.cluster.running_server}  "
                lines = self.delays if line.startswith(OWN_NOTE) else self.last
                lines.append(prefix)
            lines[-1] = (lines[-1] + line.rstrip("\r\n").expandtabs(4))[:MAX_PRINTED]
            self._forward(prefix + line)
            self._unfinished = None if line.endswith("\n") else lines
        return len(text)

    def _forward(self, text: str) -> None:
        if self._output is None or self.error:
            return
        try:
            self._output.write(text)
        except OSError as error:  # raising it inside the user's `print` would count as a bug in their code
            self.error = error
