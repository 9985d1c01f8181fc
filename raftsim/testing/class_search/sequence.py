"""A sequence of calls in progress, with what the search knows about it."""

from collections import Counter
from contextlib import suppress
from typing import Any, NamedTuple

from raftsim.machine.user_errors import USER_ERRORS
from raftsim.replicated.fingerprint import fingerprint
from raftsim.replicated.methods import Method
from raftsim.replicated.values import codec_of, to_builtins
from raftsim.testing.class_search.checked_instance import CheckedInstance, EncodedCall, Subject
from raftsim.testing.class_search.code_paths import Traced, traced
from raftsim.testing.class_search.known_values import KnownValues
from raftsim.testing.class_search.recipes import Recipe


class Step(NamedTuple):
    """A call that changed the state."""

    call: EncodedCall
    recipe: Recipe
    arguments: dict[str, Any]
    result: Any


class CallSequence:
    """Continues `prefix`. Arguments are tried on a plain copy of the state, which costs much less than the checks.

    Once a call `has_extremes`, any method could run indefinitely, so only the checked instance may be first to run it.
    """

    def __init__(self, subject: Subject, known: KnownValues, prefix: list[Step]) -> None:
        self.instance = CheckedInstance(subject, [step.call for step in prefix])
        self.known = known
        self.steps: list[Step] = []
        self.has_extremes = False
        self._repeats: Counter[str] = Counter()
        for step in prefix:
            self._record(step)
        self.reset_copy()
        known.read_state(self.instance.state)

    def reset_copy(self) -> None:
        self._copy = _copy_of(self.instance.state)
        self._fingerprint = self._copy_fingerprint()

    def try_on_copy(self, method: Method, arguments: dict[str, Any], *, by_instruction: bool = False) -> Traced:
        """If the call changes the copy, the caller must `add` it, or call `reset_copy`."""
        return traced(lambda: method.function(self._copy, **arguments), by_instruction=by_instruction)

    def has_changed_copy(self) -> bool:
        return self._copy_fingerprint() != self._fingerprint

    def probe(self, method: Method, arguments: dict[str, Any]) -> object:
        return None if self.has_extremes else method.function(_copy_of(self.instance.state), **arguments)

    def add(self, step: Step) -> int:
        """Return how often the step's command has now changed the state with the same first argument."""
        self._fingerprint = self._copy_fingerprint()
        self.known.read_state(self.instance.state)
        return self._record(step)

    def _record(self, step: Step) -> int:
        self.steps.append(step)
        self.known.last_call = self.known.add_call(step.call.method.name, step.arguments, step.result)
        subject = step.call.text.partition(",")[0]
        self._repeats[subject] += 1
        return self._repeats[subject]

    def _copy_fingerprint(self) -> bytes | None:
        try:
            return fingerprint(self._copy)
        except USER_ERRORS:
            return None


def essential_steps(initial: Any, steps: list[Step]) -> list[Step]:
    """Delete the steps that the later ones don't need for their results."""
    for position in reversed(range(len(steps) - 1)):
        rest, state = steps[:position] + steps[position + 1 :], _copy_of(initial)
        with suppress(*USER_ERRORS):
            if all(step.call.method.function(state, **step.call.arguments()) == step.result for step in rest):
                steps = rest
    return steps


def _copy_of(state: Any) -> Any:
    """Copy a state quickly. If that fails, the checks report why."""
    try:
        return codec_of(state.__class__).from_plain(to_builtins(state))
    except USER_ERRORS:
        return None
