"""Record a failed lab check in the same form as a failed simulation: a trace, a list of faults, and clues."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, TextIO

from raftsim import __version__
from raftsim.base.redaction import without_secrets
from raftsim.check.violation import Violation
from raftsim.grader.invariants.rules import LAB_CHECKS
from raftsim.grader.lab.checks import CheckRun
from raftsim.grader.loading.message_forms import CustomMessage
from raftsim.grader.results.call_journal import Call
from raftsim.grader.results.clues import Clue
from raftsim.grader.results.recording import LAST_PRINTED, Recorded
from raftsim.grader.results.source_files import SourceFiles
from raftsim.grader.simulating.faults import Plan
from raftsim.grader.simulating.run import RunResult
from raftsim.raft.config import Server, initial
from raftsim.raft.log import HardState, Restored
from raftsim.raft.output import ConfigChanged, RoleChanged
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER
from raftsim.server.faults.link_model import DROPPED
from raftsim.trace import events
from raftsim.trace.events import Event
from raftsim.trace.file import Header, TraceWriter

MAX_STEPS: Final = 12  # number of faults to list, counting back from the failure
MAX_TRACED_RPCS: Final = 2_000  # number of RPCs to keep in the trace, counting back from the failure

_STEPS: Final = {
    "crash": "{} crashes",
    "start": "{} restarts",
    "disconnect": "{} is disconnected",
    "connect": "{} is reconnected",
}
_SENDER_ROLES: Final = {"RequestVote": CANDIDATE, "AppendEntries": LEADER}


def record_check(
    run: CheckRun, seed: int, *, directory: str, trace: str, source: str, output: TextIO | None
) -> Recorded:
    """Write the trace of a failed check. What the solution printed goes to `output`. Raises OSError."""
    lines = [json.loads(line) for line in run.events]
    end_s = lines[-1][0] if lines else 0.0
    violation = Violation(LAB_CHECKS, end_s, "", run.sentence)
    files = SourceFiles([Path(directory), Path(directory).parent])
    place = run.place or files.innermost_frame(run.stacks)
    clue = Clue(f"{run.check.name}: {run.check.description}", Call("", ""), place, files.excerpt(place))
    translator = _Translator(lines)
    header = Header(source, "", seed, {name: name for name in translator.names}, __version__, rules=[])
    with TraceWriter(trace, header) as writer:
        trace_events = [*translator.events()]
        for event in trace_events:
            writer(event)
        writer.end("violated", f"invariant {violation}. In your code: {place}: {clue.excerpt.code}")
    if output is not None:
        output.write(run.printed)
    tracebacks = [run.stacks] if run.stacks else []
    return Recorded(
        RunResult(violation, Plan(()), frozenset(), tracebacks, 0, len(trace_events), end_s, ""),
        translator.last_steps(),
        clues=(clue,),
        missing=None,
        event=len(trace_events),
        printed=() if output else (*map(without_secrets, run.printed.expandtabs(4).splitlines()[-LAST_PRINTED:]),),
        delays=(),
    )


class _Translator:
    """Converts a check's events to trace events. Roles are inferred from each server's RPCs."""

    def __init__(self, lines: list[list[Any]]) -> None:
        count = next((fields[0] for _, kind, *fields in lines if kind == "servers"), 0)
        self.names = [f"n{number + 1}" for number in range(count)]
        self._lines = lines
        self._members = initial(Server(name, name) for name in self.names)
        self._first_traced = sum(kind == "send" for _, kind, *_ in lines) - MAX_TRACED_RPCS
        self._rpcs: dict[int, tuple[CustomMessage, str, int]] = {}  # ID -> (message, kind of request, term)
        self._roles: dict[str, tuple[str, int]] = {}
        self._disconnected: set[str] = set()
        self._steps: list[tuple[float, str]] = []

    def last_steps(self) -> tuple[tuple[float, str], ...]:
        skipped = len(self._steps) - MAX_STEPS
        return (*self._steps,) if skipped <= 0 else ((0.0, f"({skipped:,} earlier steps)"), *self._steps[skipped:])

    def events(self) -> Iterator[Event]:
        for now, kind, *fields in self._lines:
            if kind in _STEPS and (kind != "start" or fields[0] in self._roles):
                self._steps.append((now, _STEPS[kind].format(*fields)))
            elif kind == "unreliable":
                self._steps.append((now, f"the network {'loses and delays messages' if fields[0] else 'is reliable'}"))
            for server, event_kind, subject in self._translate(kind, fields):
                yield Event(now, server, event_kind, subject)

    def _translate(self, kind: str, fields: list[Any]) -> Iterator[tuple[str, str, object]]:
        match kind, fields:
            case "start", [name]:
                yield from self._start(name)
            case "crash", [name]:
                yield "", events.FAULT, ("crash", name)
                yield name, events.CRASH, 0
            case "connect" | "disconnect", [name]:
                yield from self._toggle_connection(name)
            case "send", [sender, recipient, id, method, request, term]:
                message = CustomMessage(sender, recipient, json.dumps({method: {"Term": term}}))
                self._rpcs[id] = message, request, term
                if request in _SENDER_ROLES:
                    yield from self._advance(sender, _SENDER_ROLES[request], term)
                if id >= self._first_traced:
                    yield sender, events.SEND, message
            case "deliver" | "drop", [id] if id in self._rpcs:
                message, request, term = self._rpcs[id]
                if id >= self._first_traced and kind == "deliver":
                    yield message.dst, events.DELIVER, message
                elif id >= self._first_traced:
                    yield message.dst, events.DROP, (message, DROPPED)
                if kind == "deliver" and (request == "AppendEntries" or term > self._roles[message.dst][1]):
                    yield from self._advance(message.dst, FOLLOWER, term)

    def _start(self, name: str) -> Iterator[tuple[str, str, object]]:
        if name in self._roles:
            yield "", events.FAULT, ("restart", name)
        _, term = self._roles.get(name, (FOLLOWER, 0))
        self._roles[name] = FOLLOWER, term
        yield name, events.START, Restored(HardState(term), [], 0, 0, None)
        yield name, events.CONFIG, ConfigChanged(0, self._members)

    def _toggle_connection(self, name: str) -> Iterator[tuple[str, str, object]]:
        self._disconnected ^= {name}
        is_cut = name in self._disconnected
        if not is_cut:
            yield "", events.FAULT, ("heal",)
        isolated = {name} if is_cut else self._disconnected
        for src in self.names:
            for dst in self.names:
                if src != dst and isolated & {src, dst}:
                    yield "", events.FAULT, ("cut", src, dst)

    def _advance(self, name: str, role: str, term: int) -> Iterator[tuple[str, str, object]]:
        """Report a new role, unless it comes from an RPC that was delayed."""
        old_role, old_term = self._roles[name]
        if term > old_term or (term == old_term and old_role == CANDIDATE != role):
            self._roles[name] = role, term
            yield name, events.ROLE, RoleChanged(role, term, name if role == LEADER else None)
