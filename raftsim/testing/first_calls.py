"""Tests a stateful test's class without a cluster, and starts each example with calls that this search found.

The search runs inside the first example, after `set_up` and the `@initialize` rules, because the test's invariants may
depend on them. If it finds a failure, every example sends those calls. So the cluster confirms the failure, and it's
reported and saved like any other.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import compress
from textwrap import indent
from typing import Any, Final
from weakref import WeakKeyDictionary

from hypothesis import settings
from hypothesis import strategies as st

from raftsim.check.violation import Violation
from raftsim.replicated.calls import Call
from raftsim.replicated.extremes import NeverFinishes, extreme_advice
from raftsim.replicated.methods import Method
from raftsim.scenario.model.target import InvariantBroken
from raftsim.sim.reference_machine import EQUAL_ANSWERS
from raftsim.testing import evidence_totals
from raftsim.testing.class_search.checked_instance import Check, EncodedCall, Subject, decoded
from raftsim.testing.class_search.python_text import call_text
from raftsim.testing.class_search.search import MAX_START_CALLS, Findings, search_calls
from raftsim.testing.class_search.shrink import Failure, failure_of
from raftsim.testing.derived_names import derived_methods
from raftsim.testing.evidence import BUILT_IN
from raftsim.testing.hypothesis_rules import run_invariants
from raftsim.testing.machine_factory import factory_for
from raftsim.testing.replica_invariants import detached_invariants
from raftsim.testing.version_search import VersionSearch

_WITHIN_S: Final = 30.0  # The test's network may be slow or lossy.
_EMPTY_STARTS: Final = 4  # One example in this many starts from the initial state.


@dataclass
class _Run:
    """What the examples of one run of a test share. `findings` is None until the next example has searched."""

    totals: object
    findings: Findings | None = None
    version_search: VersionSearch | None = None
    is_confirmed: bool = False
    cluster_only: set[str] = field(default_factory=set)  # invariants that only work in a cluster
    partly_checked: set[str] = field(default_factory=set)


_runs: Final[WeakKeyDictionary[type, _Run]] = WeakKeyDictionary()


def _run_of(test: object) -> _Run:
    run, totals = _runs.get(type(test)), evidence_totals.current()
    if run is None or run.totals is not totals:
        run = _runs[type(test)] = _Run(totals)
    return run


@dataclass(frozen=True)
class Start:
    """Hypothesis's choice of a deep state, which it makes before the first example has searched for them.

    The shrinker deletes a call by setting its byte in `kept` to zero.
    """

    number: int = 0
    kept: bytes = b""

    def calls(self, test: object) -> list[str]:
        run = _run_of(test)
        findings = run.findings
        if run.version_search is not None and run.version_search.failure is not None:
            return []
        if findings is not None and findings.failure is not None:
            return [call.text for call in findings.failure.calls]
        if findings is None or not findings.starts or self.number % _EMPTY_STARTS == 0:
            return []
        return [call.text for call in compress(findings.starts[self.number % len(findings.starts)], self.kept)]


def starts() -> st.SearchStrategy[Start]:
    return st.builds(Start, st.sampled_from(range(1009)), st.binary(min_size=MAX_START_CALLS, max_size=MAX_START_CALLS))


def send_found_calls(test: Any, start: Start) -> None:
    """Send the calls for Hypothesis's choice. If this is the first example, search for them."""
    run = _run_of(test)
    if run.findings is None:
        run.findings = search_calls(_subject(test, run), settings().max_examples)
    findings, evidence = run.findings, test.cluster._recorder.evidence
    evidence.class_calls = findings.tallies
    evidence.notes |= findings.notes
    for name in run.cluster_only | run.partly_checked:
        evidence.notes[name] = f"{name} depends on the cluster, so the calls without a cluster didn't fully check it"
    if findings.failure is None:
        _compare_versions(test, run)
        _send(test, _parsed(test, start.calls(test)))
        return
    was_confirmed, run.is_confirmed = run.is_confirmed, True
    _reproduce(test, run, findings.failure.calls)
    if not was_confirmed:
        run.is_confirmed = False
        if check := findings.failure.error.check:
            run.cluster_only.add(check)
            run.findings = None
        else:
            raise _broken(test, findings.failure)  # The class has state that outlives an instance.


def send_pasted_calls(test: Any, texts: Sequence[str]) -> None:
    """Do what `send_found_calls` did in the example whose steps were printed."""
    if not texts:
        _compare_versions(test, _Run(None))
    _reproduce(test, _Run(None), _parsed(test, texts))


def _compare_versions(test: Any, run: _Run) -> None:
    """Search for a disagreement with `previous_machine`, and reproduce it while the servers still run that version."""
    rollout, reference = test._rollout, test.cluster._context.target.reference
    if rollout is None:
        return
    if run.version_search is None:
        run.version_search = VersionSearch(reference.versions, {} if rollout.is_finished else reference.history())
        run.version_search.run(rollout.methods, derived_methods(type(test)), settings().max_examples)
    if (failure := run.version_search.failure) is None:
        test.cluster._recorder.evidence.notes["versions"] = run.version_search.note
        return
    try:
        _send(test, failure.calls)
        raise InvariantBroken(Violation(EQUAL_ANSWERS, test.cluster.now, "", str(failure.error.__cause__)))
    except InvariantBroken as error:
        error.add_note(_describe(test, failure))
        raise


def _reproduce(test: Any, run: _Run, calls: list[EncodedCall]) -> None:
    """Send calls that may fail. Only the cluster decides about an invariant, which may depend on it."""
    failure = failure_of(_subject(test, run), calls, replays=True)
    try:
        if failure is not None and isinstance(failure.error.__cause__, NeverFinishes):
            raise failure.error.__cause__
        if failure is not None and test._rollout is not None:
            test._rollout.finish()  # The failure is in the current version.
        _send(test, calls)
        if failure is not None and not failure.error.check:
            raise _broken(test, failure)
    except Exception as error:
        if failure is not None:
            error.add_note(_describe(test, failure))
        raise


def _broken(test: Any, failure: Failure) -> InvariantBroken:
    error = InvariantBroken(Violation(EQUAL_ANSWERS, test.cluster.now, "", str(failure.error)))
    error.__cause__ = failure.error.__cause__
    return error


def _send(test: Any, calls: list[EncodedCall]) -> None:
    """Send calls as if each were a step, because an `@invariant` may keep track of the steps."""
    for call in (None, *calls) if calls else ():
        if call is not None and not (test._rollout and test._rollout.postpones(call.request)):
            with test.cluster._recorder.attributing_to(BUILT_IN):
                test.cluster.send(Call(call.method.function, **call.arguments()), _WITHIN_S)
        if test._observes_rules:
            run_invariants(test)


def _parsed(test: Any, texts: Sequence[str]) -> list[EncodedCall]:
    methods: dict[str, Method] = test._derived_methods
    return [decoded(methods[text.partition(" ")[0]], text) for text in texts]


def _subject(test: Any, run: _Run) -> Subject:
    def new_checks() -> dict[str, Check]:
        invariants = detached_invariants(test, run.partly_checked.add)
        return {name: _after_commands(check) for name, check in invariants.items() if name not in run.cluster_only}

    history = test.cluster._context.target.reference.history()
    return Subject(factory_for(type(test).machine), derived_methods(type(test)), history, new_checks)


def _after_commands(invariant: Any) -> Check:
    return lambda request, _response, state: invariant(state) if isinstance(request, bytes) else None


def _describe(test: Any, failure: Failure) -> str:
    reference = test.cluster._context.target.reference
    name = type(reference.users_object()).__name__
    calls = "\n".join(call_text(name.lower(), call) for call in failure.calls)
    advice = dict.fromkeys(extreme_advice(call.method, call.json_arguments()) for call in failure.calls)
    heading = f"This doesn't need a cluster. Starting from the test's initial {name}, these calls cause it:"
    return "\n".join([heading, indent(calls, "    "), *filter(None, advice)])
