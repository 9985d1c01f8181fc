"""Parse the `steps` section. `VERBS` lists every step in the language."""

from collections.abc import Mapping, Sequence
from functools import cache
from typing import Any, Final

from raftsim.base.input.error_list import is_full
from raftsim.base.quoting import quoted
from raftsim.scenario.language import python_values
from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.attempt_steps import AttemptSteps
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.catalog_steps import add_catalog_steps
from raftsim.scenario.language.operator_shorthand import FILE_SHORTHAND
from raftsim.scenario.language.problems import FieldError, did_you_mean
from raftsim.scenario.language.read_basic_steps import BasicSteps
from raftsim.scenario.language.read_command_steps import CommandSteps
from raftsim.scenario.language.read_conditions import KEYS as CONDITION_KEYS
from raftsim.scenario.language.read_fault_steps import FaultSteps
from raftsim.scenario.language.read_operator_steps import OperatorSteps
from raftsim.scenario.language.step_table import verbs_of, waiting_step
from raftsim.scenario.language.synonyms import intended_verb
from raftsim.scenario.language.yaml_fields import Block, Field
from raftsim.scenario.model import selectors
from raftsim.scenario.model.scenario_model import Step
from raftsim.scenario.steps.run_phases import Repeat

MAX_STEPS: Final = 2000


def _repeat(block: Block, field: Field, names: Names) -> Repeat:
    return Repeat(field.integer(1, MAX_STEPS), block.require("steps", lambda value: steps(value, names), ()))


class ClusterSteps(BasicSteps, OperatorSteps, FaultSteps, AttemptSteps, CommandSteps):
    """All steps, exposed as methods of every Python cluster."""

    @waiting_step(_repeat, schemas.AMOUNT)
    def repeat(self, count: int, *, steps: Sequence[dict[str, Any]] = ()) -> None:
        """Run the steps in `steps` the given number of times."""


add_catalog_steps(ClusterSteps)
VERBS: Final = verbs_of(ClusterSteps)
ATTEMPT_VERBS: Final = frozenset(verbs_of(AttemptSteps))


def steps(field: Field, names: Names) -> tuple[Step, ...]:
    parsed: list[Step] = []
    for item in field.items("'steps'"):
        try:
            next_step = read_step(item, names)
            parsed += next_step.action.unrolled if isinstance(next_step.action, Repeat) else (next_step,)
        except FieldError as error:
            field.problems.append(error.problem)
            _assume_names(item, names)
        if len(parsed) > MAX_STEPS:
            raise item.problem(f"a scenario can have at most {MAX_STEPS} steps")
    if not parsed and not field.problems:
        raise field.problem("a scenario must have at least one step")
    return tuple(parsed)


def read_step(field: Field, names: Names) -> Step:
    """Parse a single step from a mapping. Raises FieldError if it's invalid."""
    if not field.is_mapping or not field.node.value:
        raise field.problem(f"a step must be a mapping such as 'crash: leader', got {field.show()}")
    keys = [Field(key, field.problems) for key, _ in field.node.value]
    verbs = [key for key in keys if key.word in VERBS]
    if not verbs:
        word = keys[0].word
        raise keys[0].problem(f"unknown step {quoted(word)}{_hint(keys[0])}")
    name = verbs[0].word
    verb = VERBS[name]
    for other in verbs[1:]:
        if other.word not in verb.keys:
            raise other.problem(f"a step can only have one action. Move {other.word!r} to its own list item")
    block = field.with_misplaced(_inner_keys(name)).block(f"{name!r}", (name, *verb.keys))
    value = block.entries[name][1].with_misplaced(dict.fromkeys(verb.keys, f"next to {name!r}, not under it"))
    action = verb.read(block, value, names)
    names.record_verb(name)
    return Step(verbs[0].line, name, action)


@cache
def _inner_keys(name: str) -> Mapping[str, str]:
    """Return the keys that belong under a verb, each with that advice."""
    keys = CONDITION_KEYS if name in ("until", "check") else VERBS[name].value_keys.difference(selectors.KEYS)
    return dict.fromkeys(keys, f"under {name!r}")


def _hint(key: Field) -> str:
    """Return the hint for an unknown verb, which may be a step's option or a misspelled synonym."""
    if is_full(key.problems):
        return ""
    if key.word in ("acked", "as", "retry", "throughout", "via", "within"):
        return " (it's an option, so it must be part of another step)"
    shorthand = () if isinstance(key.node, python_values.Node) else FILE_SHORTHAND
    verb = intended_verb(key.word, (*VERBS, *shorthand))
    return f" (did you mean {verb!r}?)" if verb else did_you_mean("", VERBS)


def _assume_names(field: Field, names: Names) -> None:
    """Treat the name in an invalid step's `as` key as bound, so that later uses of it don't cause more errors."""
    if not field.is_mapping:
        return
    for key, value in field.node.value:
        if key.value == "as":
            names.assume_bound(Field(value, field.problems).word)
