"""Orders and observes the rules of a stateful test. Hypothesis has no public interface for either."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import wraps
from inspect import getmembers_static
from typing import Any, Final

from hypothesis.internal.conjecture.providers import AVAILABLE_PROVIDERS
from hypothesis.stateful import INITIALIZE_RULE_MARKER, INVARIANT_MARKER, RULE_MARKER, RuleBasedStateMachine

Function = Callable[..., Any]
Around = Callable[[Any, Function], AbstractContextManager[None]]

_IS_OBSERVED: Final = "_raftsim_is_observed"


def independent_examples(backend: str) -> str:
    """Return a backend that draws like Hypothesis's default, unless `backend` is already another one.

    With its default backend, Hypothesis makes most examples by changing one value in an earlier example, so they repeat
    nearly the same simulation. It doesn't do that with a backend that's registered under another name.
    """
    AVAILABLE_PROVIDERS["raftsim"] = AVAILABLE_PROVIDERS["hypothesis"]
    return "raftsim" if backend == "hypothesis" else backend


def is_called_by_hypothesis(value: object) -> bool:
    return any(hasattr(value, marker) for marker in (RULE_MARKER, INITIALIZE_RULE_MARKER, INVARIANT_MARKER))


def declared_rules(test: type[RuleBasedStateMachine]) -> list[Function]:
    return [value for _, value in getmembers_static(test) if hasattr(value, RULE_MARKER)]


def rule_functions(machine: RuleBasedStateMachine) -> list[Function]:
    """Return the functions of the rules and invariants, except for `@initialize` rules."""
    return [rule.function for rule in _rules_and_invariants(machine)]


def _rules_and_invariants(machine: Any) -> list[Any]:
    groups = machine.rules, machine.invariants  # These are methods in older versions of Hypothesis.
    return [rule for group in groups for rule in (group() if callable(group) else group)]


def observe_rules(machine: RuleBasedStateMachine, around: Around) -> None:
    """Run each rule and invariant inside `around(machine, function)`. Classes and instances share their rules."""
    for rule in (*_rules_and_invariants(machine), *machine._initialize_rules_to_run):
        if not hasattr(rule.function, _IS_OBSERVED):
            has_target = bool(getattr(rule, "targets", ()))
            object.__setattr__(rule, "function", _observed(rule.function, around, has_target=has_target))


def _observed(function: Function, around: Around, *, has_target: bool) -> Function:
    @wraps(function)
    def run(machine: RuleBasedStateMachine, /, **arguments: Any) -> Any:
        with around(machine, function):
            result = function(machine, **arguments)
        # Hypothesis rejects an unused result, but a rule may end with `return self.cluster.pause("leader")`.
        return None if isinstance(result, str | tuple) and not has_target else result

    setattr(run, _IS_OBSERVED, True)
    return run


class LaterInitializers:
    """Holds back the other `@initialize` rules until the one named `first` has run."""

    def __init__(self, machine: RuleBasedStateMachine, first: str) -> None:
        self._due = machine._initialize_rules_to_run
        self._first = first
        self._held = []
        if due := [rule for rule in self._due if rule.function.__name__ == first]:
            self._held = [rule for rule in self._due if rule not in due]
            self._due[:] = due

    def note_start(self, function: Function) -> None:
        if function.__name__ == self._first:
            self._due += self._held
