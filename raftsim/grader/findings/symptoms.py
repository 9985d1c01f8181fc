"""Describe a failure by what went wrong rather than where and when, so that seeds with the same bug look alike."""

from collections.abc import Iterable
from dataclasses import asdict, dataclass, replace
from enum import StrEnum
from typing import Final

from raftsim.check.client_history.client_guarantees import HISTORY_RULES
from raftsim.check.server_errors import NoException
from raftsim.check.violation import Violation
from raftsim.grader.findings.server_logs import LogLine, ServerLogs, pattern_of, repeating_lines
from raftsim.grader.findings.stack_traces import Stack, read_crash, read_stacks
from raftsim.grader.invariants.rules import ALL_LIVENESS
from raftsim.grader.libraries.known_issues import matching_issues
from raftsim.grader.libraries.pinned import PinnedLibrary
from raftsim.grader.simulating.run import Run, RunResult
from raftsim.grader.simulating.state_monitor import RECENT

MAX_SIGNATURE_LENGTH: Final = 200


class Kind(StrEnum):
    """The evidence that a symptom is based on."""

    CRASH = "crash"
    STUCK = "stuck"
    BLOCKED = "blocked"
    LOOP = "loop"
    VIOLATION = "violation"


@dataclass(frozen=True, slots=True, order=True)
class Symptom:
    """What the failing seeds of one finding have in common.

    `message` has `#` instead of the details that vary. It's the message of a crash, the state of a stuck goroutine, the
    log line of a loop, or the checker's description. `function` is where the crash or the stuck goroutine is.
    `blockage` is the `Cause` that the final state of a stuck cluster shows. Log lines only matter if it shows none.

    `issues` has the references of the library's known issues that the run matches. They're part of the symptom so that
    a known bug can't hide a new one that looks similar, and so that shrinking can't turn one into the other.
    """

    invariant: str
    kind: Kind
    message: str = ""
    function: str = ""
    blockage: str = ""
    issues: tuple[str, ...] = ()

    def document(self) -> dict[str, str]:
        """Return everything except the issues as JSON-compatible data."""
        return {key: value for key, value in asdict(self).items() if key != "issues"}


@dataclass(frozen=True, slots=True)
class Observation:
    """A finished run. `symptom` is None if it passed. `stacks` and `repeating` are only set for a liveness failure.

    `message` is this run's crash message or repeating log line, with the details that the symptom masks.
    """

    ending: RunResult
    symptom: Symptom | None = None
    logs: tuple[LogLine, ...] = ()
    stacks: tuple[Stack, ...] = ()
    repeating: tuple[LogLine, ...] = ()
    message: str = ""


def observe(run: Run, library: PinnedLibrary | None) -> Observation:
    """Simulate a run, collect the evidence for its failure, and compare it with the known issues of `library`."""
    observation = _simulate(run)
    symptom = observation.symptom
    if library is None or symptom is None:
        return observation
    known = library.library.known_issues
    issues = matching_issues(known, library.version, symptom.invariant, _evidence(observation), symptom.blockage)
    return replace(observation, symptom=replace(symptom, issues=tuple(issue.reference for issue in issues)))


def _evidence(observation: Observation) -> str:
    ending = observation.ending
    assert ending.violation is not None
    logs = (f"{line.server} {line.text}" for line in observation.logs)
    return "\n".join([ending.violation.sentence, *logs, *ending.tracebacks[-1:], *ending.stacks.values()])


def _simulate(run: Run) -> Observation:
    logs = ServerLogs(run)
    ending = run.simulate(logs)
    violation = ending.violation
    if violation is None:
        return Observation(ending)
    lines = logs.lines()
    if violation.invariant == NoException.name and ending.tracebacks:
        crash = read_crash(ending.tracebacks[-1])
        symptom = Symptom(violation.invariant, Kind.CRASH, _signature(crash.message), crash.function)
        return Observation(ending, symptom, lines, message=crash.message[:MAX_SIGNATURE_LENGTH])
    if violation.invariant not in ALL_LIVENESS:
        return Observation(ending, described_symptom(violation.invariant, violation.sentence), lines)
    stacks = read_stacks(ending.stacks)
    settled_s = violation.time - RECENT * run.cluster.timeout_s  # well after the last fault
    repeating = repeating_lines((line for line in lines if line.time >= settled_s), violation.node)
    symptom = _liveness_symptom(violation, ending.blockage.cause.value if ending.blockage else "", stacks, repeating)
    message = repeating[0].text[:MAX_SIGNATURE_LENGTH] if repeating else ""
    return Observation(ending, symptom, lines, (*stacks,), (*repeating,), message)


def describe_symptom(symptom: Symptom, blockage: str, message: str) -> str:
    """Describe a symptom with one run's `blockage` and `message`. Return "" if the violation is all there is."""
    match symptom.kind:
        case Kind.CRASH:
            return f"{message} in {symptom.function}" if symptom.function else message
        case Kind.STUCK:
            stuck = f"a goroutine is stuck in {symptom.function} ({symptom.message})"
            return f"{blockage}, and {stuck}" if blockage else stuck
        case Kind.LOOP:
            return f"a server keeps logging: {message}"
    return blockage


def described_symptom(invariant: str, description: str) -> Symptom:
    """Return the symptom for a violation whose only evidence is the checker's description."""
    message = "" if invariant in HISTORY_RULES else _signature(description)  # these quote a different history each time
    return Symptom(invariant, Kind.VIOLATION, message)


def _liveness_symptom(
    violation: Violation, blockage: str, stacks: Iterable[Stack], repeating: list[LogLine]
) -> Symptom:
    for stack in sorted(stacks, key=lambda stack: stack.server != violation.node):
        if stack.is_stuck and stack.library_frame:
            return Symptom(violation.invariant, Kind.STUCK, stack.state, stack.library_frame.short_name, blockage)
    if blockage:
        return Symptom(violation.invariant, Kind.BLOCKED, blockage=blockage)
    if repeating:
        return Symptom(violation.invariant, Kind.LOOP, _signature(repeating[0].text))
    return described_symptom(violation.invariant, violation.sentence)


def _signature(text: str) -> str:
    return pattern_of(text)[:MAX_SIGNATURE_LENGTH]
