"""Orders and observes the rules of a stateful test. Hypothesis has no public interface for either.

Each function does without a private name that this version of Hypothesis lacks, and tells its caller.
"""

from collections.abc import Callable
from functools import partial, wraps
from inspect import getmembers_static
from typing import Any, Final

from hypothesis import stateful
from hypothesis.stateful import RuleBasedStateMachine

Function = Callable[..., Any]
Around = Callable[[Any, Function, Callable[[], Any]], Any]

_IS_OBSERVED: Final = "_raftsim_is_observed"
# The attributes that Hypothesis's decorators set
_RULE: Final[str] = getattr(stateful, "RULE_MARKER", "")
_MARKERS: Final = (_RULE, getattr(stateful, "INITIALIZE_RULE_MARKER", ""), getattr(stateful, "INVARIANT_MARKER", ""))
CAN_RECOGNIZE_RULES: Final = all(_MARKERS)


def is_called_by_hypothesis(value: object) -> bool:
    """Requires CAN_RECOGNIZE_RULES."""
    return any(hasattr(value, marker) for marker in _MARKERS)


def declared_rules(test: type[RuleBasedStateMachine]) -> list[Function]:
    """Requires CAN_RECOGNIZE_RULES."""
    return [value for _, value in getmembers_static(test) if hasattr(value, _RULE)]


def declared_initializers(test: type[RuleBasedStateMachine]) -> list[Function]:
    """Requires CAN_RECOGNIZE_RULES."""
    return [value for _, value in getmembers_static(test) if hasattr(value, _MARKERS[1])]


def rule_functions(machine: RuleBasedStateMachine) -> list[Function]:
    """Return the functions of the rules and invariants, except for `@initialize` rules. Requires `observe_rules`."""
    return [rule.function for rule in _rules_and_invariants(machine)]


def run_invariants(machine: Any) -> None:
    """Run the invariants whose preconditions hold, as Hypothesis does after a step. Requires `observe_rules`."""
    for invariant in machine.invariants:
        if all(condition(machine) for condition in invariant.preconditions):
            invariant.function(machine)


def _rules_and_invariants(machine: Any) -> list[Any]:
    return [*machine.rules, *machine.invariants]


def observe_rules(machine: RuleBasedStateMachine, around: Around) -> bool:
    """Run each rule and invariant through `around(machine, function, call)`, and return whether that's possible.

    Classes and instances share their rules.
    """
    try:
        for rule in (*_rules_and_invariants(machine), *machine._initialize_rules_to_run):
            if not hasattr(rule.function, _IS_OBSERVED):
                has_target = bool(getattr(rule, "targets", ()))
                object.__setattr__(rule, "function", _observed(rule.function, around, has_target=has_target))
    except AttributeError, TypeError:
        return False
    return True


def _observed(function: Function, around: Around, *, has_target: bool) -> Function:
    @wraps(function)
    def run(machine: RuleBasedStateMachine, /, **arguments: Any) -> Any:
        result = around(machine, function, partial(function, machine, **arguments))
        # Hypothesis rejects an unused result, but a rule may end with `return self.cluster.pause("leader")`.
        return None if isinstance(result, str | tuple) and not has_target else result

    setattr(run, _IS_OBSERVED, True)
    return run


class LaterInitializers:
    """Holds back the other `@initialize` rules until the one named `first` has run. Requires `observe_rules`."""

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
