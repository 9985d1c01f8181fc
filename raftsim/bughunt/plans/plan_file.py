"""Reads and writes plans as YAML. The meaning of a plan's setup and steps is up to its tier."""

import json
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, cast

from raftsim.agent.import_state_machine import is_machine_name, relative_to, resolve_from
from raftsim.base.input.registry import reader
from raftsim.base.quoting import escaped
from raftsim.base.tiers import PROTOCOL, TIERS, Tier
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.scenario.language.problems import BadScenario, FieldError
from raftsim.scenario.language.read_scenario import scenario_directory
from raftsim.scenario.language.swarm_plans import read_plan_text
from raftsim.scenario.language.yaml_fields import Field, Notes
from raftsim.scenario.language.yaml_output import flow
from raftsim.scenario.language.yaml_parser import compose
from raftsim.scenario.run_options import MAX_SEED
from raftsim.trace.sentences import printable

SCHEMA: Final = "raftsim.swarm-plan/1"
MAX_STORM_S: Final = 3600.0

_KEYS: Final = ("schema", "tier", "seed", "machine", "storm_s", "setup", "steps")
_EXAMPLE_STEP: Final = "{step: 1, at_s: 2.5, crash: {server: n1}}"


@dataclass(frozen=True, slots=True)
class PlanFile:
    """A plan and its source. `machine` is the name of a custom state machine, or empty."""

    file: str
    text: str
    plan: RunPlan
    machine: str

    @property
    def name(self) -> str:
        return escaped(Path(self.file).stem)


def plan_text(plan: RunPlan, file: str, machine: str = "", comment: Iterable[str] = ()) -> str:
    """Format a plan to be saved as `file`, with the lines of `comment` as a header comment."""
    lines = [f"# {printable(line)}".rstrip() for line in comment]
    lines += [f"schema: {SCHEMA}", f"tier: {plan.tier}", f"seed: {plan.seed}"]
    if machine:
        lines.append(f"machine: {flow(relative_to(scenario_directory(file), machine))}")
    lines.append(f"storm_s: {flow(plan.storm_s)}")
    if plan.setup:
        lines += ["setup:", *(f"  {key}: {_flow(value)}" for key, value in plan.setup.items())]
    steps = [{"step": step.number, "at_s": step.at_s, step.action: dict(step.arguments)} for step in plan.steps]
    lines += ["steps:" if steps else "steps: []", *(f"  - {_flow(step)}" for step in steps)]
    return "\n".join(lines) + "\n"


def describe(step: Step) -> str:
    return f"{step.action} {_flow(dict(step.arguments))}" if step.arguments else step.action


@reader(
    BadScenario,
    example=f"schema: {SCHEMA}\nseed: 1\nstorm_s: 2\nsetup: {{servers: 3}}\nsteps: [{{step: 1, at_s: 1, heal: {{}}}}]",
    filename="plan.yaml",
)
def read_plan(file: str) -> PlanFile | None:
    """Return None unless `file` is a readable plan file. Raises BadScenario if the plan is malformed."""
    text = read_plan_text(file)
    return None if text is None else parse_plan(text, file)


def parse_plan(text: str, file: str) -> PlanFile:
    """Raises BadScenario if the plan is malformed."""
    problems = Notes()
    try:
        block = Field(compose(text), problems).block("a plan", _KEYS)
    except FieldError as error:
        raise BadScenario(file, [error.problem]) from None
    block.require("schema", _check_schema, None)
    storm_s = float(block.require("storm_s", lambda field: field.number(0, MAX_STORM_S), MAX_STORM_S))
    plan = RunPlan(
        tier=cast("Tier", block.get("tier", lambda field: field.choice(TIERS), PROTOCOL)),
        seed=block.require("seed", lambda field: field.integer(0, MAX_SEED), 0),
        storm_s=storm_s,
        setup=block.get("setup", lambda field: _mapping(field, "setup", "{servers: 5}"), {}),
        steps=block.require("steps", lambda field: _steps(field, storm_s), ()),
    )
    machine = block.get("machine", _machine, "")
    if problems:
        raise BadScenario(file, [*problems])
    return PlanFile(file, text, plan, resolve_from(scenario_directory(file), machine))


def _check_schema(field: Field) -> None:
    if field.text() != SCHEMA:
        raise field.problem(f"this version of raftsim only reads {SCHEMA}, got {field.show()}")


def _machine(field: Field) -> str:
    if not is_machine_name(field.text()):
        raise field.problem(f"expected file.py:Class or package.module:factory, got {field.show()}")
    return field.text()


def _steps(field: Field, storm_s: float) -> tuple[Step, ...]:
    steps: dict[int, Step] = {}
    previous_s = 0.0
    for item in field.items("steps"):
        step = _step(item, storm_s)
        if step.number in steps:
            raise item.problem(f"two steps have the number {step.number}")
        if step.at_s < previous_s:
            raise item.problem(f"steps must be sorted by time, but {step.at_s:g} follows {previous_s:g}")
        steps[step.number] = step
        previous_s = step.at_s
    return tuple(steps.values())


def _step(field: Field, storm_s: float) -> Step:
    values = {key.word: value for key, value in field.pairs("a step", _EXAMPLE_STEP)}
    number, at_s = values.pop("step", None), values.pop("at_s", None)
    if number is None or at_s is None or len(values) != 1:
        raise field.problem(f"a step needs a number, a time, and one action, as in {_EXAMPLE_STEP}")
    ((action, arguments),) = values.items()
    return Step(
        number.integer(0, MAX_SEED), float(at_s.number(0, storm_s)), action, _mapping(arguments, action, "{server: n1}")
    )


def _mapping(field: Field, what: str, example: str) -> dict[str, Any]:
    if not field.is_mapping:
        raise field.problem(f"{what} must be a mapping such as {example}, got {field.show()}")
    return dict(field.plain())


def _flow(value: object) -> str:
    return flow(json.loads(json.dumps(value)))  # converts tuples to lists
