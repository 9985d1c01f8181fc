"""Record a run: its trace, its faults, the events that led to its failure, and the responsible lines of code."""

from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass
from io import StringIO
from typing import Final, TextIO

from raftsim import __version__
from raftsim.base.redaction import without_secrets
from raftsim.check.violation import Violation
from raftsim.grader.invariants.rules import INDEXES_RISE, invariants
from raftsim.grader.loading.implementation import Implementation
from raftsim.grader.loading.program_process import MAX_PRINTED
from raftsim.grader.progress.blockage import Blockage
from raftsim.grader.results.call_journal import CallJournal
from raftsim.grader.results.clues import Clue, Clues
from raftsim.grader.results.key_events import KeyEvents
from raftsim.grader.results.next_steps import Missing, missing_part
from raftsim.grader.simulating.fault_scheduler import Burst
from raftsim.grader.simulating.faults import Plan
from raftsim.grader.simulating.link_faults import fault_steps
from raftsim.grader.simulating.run import Options, Run, RunResult
from raftsim.report.report_model import KeyEvent
from raftsim.trace.event_json import plain
from raftsim.trace.events import ERROR, FAULT, PAUSE, RESUME, Event
from raftsim.trace.file import Header, TraceWriter
from raftsim.trace.highlights import highlights
from raftsim.trace.record import Record
from raftsim.trace.server_names import Names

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
    key_events: tuple[KeyEvent, ...] = ()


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
        observer.key_events = KeyEvents(run)
        printed = _PrefixedOutput(output, run)
        with places.watching():
            ending = run.simulate(printed)
        clues = observer.clues(ending.violation, ending.blockage) if ending.violation else ()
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
        printed=() if output else (*map(without_secrets, printed.last),),
        delays=() if output else (*printed.delays,),
        key_events=observer.key_events.select(ending, steps),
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
        self.key_events: KeyEvents
        self.faults: list[Record] = []
        self.events = 0
        self.event = 0
        self._event_clues: list[Clue] = []

    def observe(self, event: Event) -> None:
        """Handle an event after the checkers have seen it."""
        self.events += 1
        if self.event:
            return
        self.key_events.observe(event)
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

    def clues(self, violation: Violation, blockage: Blockage | None) -> tuple[Clue, ...]:
        """Return the clues for the violation that ended the run."""
        clues = Clues(self._journal, self.run.world)
        if self.run.is_livelocked:
            return (*clues.for_event(self.run.cluster.running_server, ""),)
        return (*(self._event_clues or clues.for_ending(violation, blockage)),)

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
