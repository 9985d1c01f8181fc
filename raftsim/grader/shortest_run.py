"""Find the shortest run in which an implementation still violates the same invariant, and record it.

The search removes faults one at a time, and disables any message faults that aren't needed to reproduce the failure.
The recording of the final run includes a description of its faults, the line of the user's code that caused the
failure, and the corresponding trace event.
"""

from __future__ import annotations

import linecache
import re
import sys
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, replace
from io import StringIO
from pathlib import Path
from typing import Any, Final, TextIO

from raftsim import __version__
from raftsim.check.ddmin import ddmin
from raftsim.grader.cluster import SourceLocator
from raftsim.grader.contract import Raft
from raftsim.grader.faults import Plan
from raftsim.grader.implementation import Implementation
from raftsim.grader.program import ProgramRaft
from raftsim.grader.rules import invariants
from raftsim.grader.run import Ending, Options, Run
from raftsim.grader.state_facts import NAMES
from raftsim.trace.event_json import plain
from raftsim.trace.events import FAULT, PAUSE, RESUME, Event
from raftsim.trace.file import Header, Record, TraceWriter
from raftsim.trace.highlights import highlights
from raftsim.trace.sentences import sentence
from raftsim.trace.server_names import Names

MAX_CALLS: Final = 200_000  # maximum calls into the user's code per search; a typical run makes fewer than 1,000
MAX_LAB_CALLS: Final = 50_000  # calls into a lab solution are slower
TRIES: Final = 4  # number of variants to try for each smaller plan
LAST_PRINTED: Final = 10  # number of output lines to keep
MAX_FRAMES: Final = 3  # maximum number of stack frames in a source location


@dataclass(frozen=True, slots=True)
class Recorded:
    """A recorded run.

    `steps` lists the faults with their times in seconds. `event` is the number of the last relevant event.

    `place` is the location in the user's code that caused the violation, including its callers, and `code` is the
    source of that line. Both are empty if the location is unknown. `printed` holds the last lines that the code
    printed. It's empty if the output was streamed instead.
    """

    ending: Ending
    steps: tuple[tuple[float, str], ...]
    place: str
    code: str
    event: int
    printed: tuple[str, ...]


class Search:
    """A search for the shortest failing run of `seed`. `progress` is called with the number of runs so far."""

    def __init__(self, user: Implementation, seed: int, options: Options, progress: Callable[[int], None]) -> None:
        self._user = user
        self._seed = seed
        self._options = options
        self._progress = progress
        self.runs = 0
        self._calls = 0
        self._best: Plan

    def shortest(self, plan: Plan, rule: str) -> Plan:
        """Return the smallest subset of `plan` found that still violates `rule`."""
        self._best = plan
        self._fails(plan, rule)  # drops the faults that come after the failure
        if not self._fails(Plan(self._best.faults), rule):
            for setting in ("loss", "duplicate", "late", "echo", "stall"):
                simpler = replace(self._best, **{setting: getattr(Plan(()), setting)})
                if simpler != self._best:
                    self._fails(simpler, rule)
        ddmin(self._best.faults, lambda faults: self._fails(replace(self._best, faults=tuple(faults)), rule))
        return self._best

    def _fails(self, plan: Plan, rule: str) -> bool:
        """Return whether `plan` violates `rule`, and if so, keep it as the best plan so far.

        Removing a fault shifts all later random draws, so it may take a different variant to reproduce the same
        failure.
        """
        for variant in range(plan.variant, plan.variant + TRIES):
            if self._calls >= (MAX_LAB_CALLS if self._user.is_lab else MAX_CALLS):
                return False
            self.runs += 1
            self._progress(self.runs)
            candidate = replace(plan, variant=variant)
            ending = Run(self._user, self._seed, self._options, candidate).play()
            self._calls += ending.calls
            if ending.violation is not None and ending.violation.invariant == rule:
                self._best = ending.plan
                return True
        return False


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
    recorded in the trace header instead of a scenario file. Raises OSError if the trace can't be written.
    """
    names = options.names(seed)
    observer = _FailureObserver()
    places = _StackLocator(user)
    ids = {name: name for name in names}
    rules = [rule.name for rule in invariants(user.facts)]
    with TraceWriter(trace, Header(source, "", seed, ids, __version__, rules=rules)) as writer:
        run = observer.run = Run(places.user, seed, options, plan, observers=[writer, observer.observe], places=places)
        printed = _PrefixedOutput(output, run)
        ending = run.play(printed)
        if ending.violation:
            verdict = "violated"
            reason = f"invariant {ending.violation}"
        else:
            verdict = "unknown" if ending.undecided else "pass"
            reason = ending.undecided
        writer.end(verdict, reason, run.judges.first_checked)
    line = re.match(r"(.*?):(\d+)", observer.place)
    steps = [(record.time, sentence(record, Names(ids))) for record in highlights(observer.faults)]
    steps[:0] = [(0.0, condition) for condition in plan.conditions(run.cluster.timeout_s)]
    return Recorded(
        ending,
        (*steps,),
        place=observer.place,
        code=linecache.getline(str(Path(user.file).with_name(line[1])), int(line[2])).strip() if line else "",
        event=observer.event or observer.events,
        printed=() if output else (*printed.last,),
    )


class _FailureObserver:
    """Observes a run to collect its faults, and the event and source location at which an invariant was violated."""

    def __init__(self) -> None:
        self.run: Run
        self.faults: list[Record] = []
        self.events = 0
        self.event = 0
        self.place = ""

    def observe(self, event: Event) -> None:
        """Handle an event after the checkers have seen it."""
        self.events += 1
        if self.event:
            return
        if event.kind in (FAULT, PAUSE, RESUME):
            fields = plain(event.subject)
            self.faults.append(Record(event.time, self.events, event.node, event.kind, None, fields))
        if self.run.judges.violations:
            self.event = self.events
            if event.node:
                self.place = self.run.world.hosts[event.node].place


class _StackLocator(SourceLocator):
    """Finds source locations by inspecting the stack.

    `user` is a copy of the implementation whose class is instrumented to record where each fact changes.
    """

    def __init__(self, user: Implementation) -> None:
        self._changed: dict[tuple[int, str], str] = {}
        self.user = replace(user, make=self._instrumented(user.make)) if isinstance(user.make, type) else user

    def current_location(self) -> str:
        frame: Any = sys._getframe(1)
        lines = []
        last = ""
        while frame is not None:
            path = frame.f_code.co_filename
            if self.user.has_code_in(path):
                file = "line " if path == last else f"{Path(path).name}:"
                lines.append(f"{file}{frame.f_lineno} in {frame.f_code.co_name}")
                last = path
            frame = frame.f_back
        return ", called from ".join(lines[:MAX_FRAMES])

    def last_change(self, node: Raft | None, fact: str) -> str:
        return node.places.get(fact, "") if isinstance(node, ProgramRaft) else self._changed.get((id(node), fact), "")

    def _instrumented(self, raft_class: Any) -> Any:
        fact_by_attribute = {name: fact for fact, names in NAMES.items() for name in names}

        def record_change(raft: object, name: str, value: object) -> None:
            if name in fact_by_attribute:
                self._changed[id(raft), fact_by_attribute[name]] = self.current_location()
            raft_class.__setattr__(raft, name, value)

        names = {name: getattr(raft_class, name) for name in ("__module__", "__qualname__", "__doc__")}
        return type(raft_class.__name__, (raft_class,), {**names, "__setattr__": record_change})


class _PrefixedOutput(StringIO):
    """A stream that prefixes each line with the time and the server name. `last` holds the most recent lines."""

    def __init__(self, output: TextIO | None, run: Run) -> None:
        super().__init__()
        self._output = output
        self._run = run
        self._at_line_start = True
        self.last: deque[str] = deque(maxlen=LAST_PRINTED)

    def write(self, text: str) -> int:
        for line in text.splitlines(keepends=True):
            prefix = f"{self._run.world.now:9.3f}s  {self._run.cluster.running_server}  " if self._at_line_start else ""
            self.last.append((prefix or self.last.pop()) + line.rstrip("\n").expandtabs(4))
            if self._output is not None:
                self._output.write(prefix + line)
            self._at_line_start = line.endswith("\n")
        return len(text)
