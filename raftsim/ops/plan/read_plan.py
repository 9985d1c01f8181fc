"""Reads a maintenance plan from a scenario file and optional inline steps."""

import shlex
from collections.abc import Callable

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.ops.plan.expand_steps import expand_steps
from raftsim.ops.plan.input_hints import ignored_keys, new_zones
from raftsim.ops.plan.plan import HEAD, Plan, head_of, plan_of
from raftsim.ops.plan.unknowns import unknown_membership
from raftsim.products.registry import keys_of_twin
from raftsim.scenario.language.inline_steps import scenario_of
from raftsim.scenario.language.load import PROGRAM, parse, text_of
from raftsim.scenario.language.problems import BadScenario, FieldError
from raftsim.scenario.language.read_steps import ATTEMPT_VERBS
from raftsim.scenario.language.yaml_output import Document, read
from raftsim.scenario.library import find
from raftsim.scenario.load_by_name import bad_input
from raftsim.scenario.old_protocols import protocol_problem


def read_plan(file: str, do: str, on_hint: Callable[[str], None] = lambda _: None) -> Plan:
    """Return the expanded plan for a file and the value of -do. Raises Failure with all errors.

    Calls `on_hint` for anything that's valid, but looks like a mistake.
    """
    try:
        path, name = find(file)
        if name.endswith(PROGRAM):
            raise Failure(f"{file}: a Python scenario has no steps to check", code=BAD_INPUT)
        text = text_of(str(path))
        plan = _typed_plan(text, name, do, on_hint) if do else plan_of(_document(parse(text, name).text))
        scenario = parse(plan.scenario(plan.steps), name)
        if problem := protocol_problem(scenario):
            raise bad_input([f"{name}: error: {problem}"], "nothing ran")
        for step in scenario.steps:
            if step.verb in ATTEMPT_VERBS:
                hint = "Every step in a plan must succeed, so use steps such as 'remove' and 'check'."
                raise Failure(f"a plan can't contain {step.verb!r}", hint, code=BAD_INPUT)
            if step.verb in ("exec", "intercept"):
                hint = "To rehearse a script, use 'raftsim run -live'."
                raise Failure(f"a plan can't contain {step.verb!r}", hint, code=BAD_INPUT)
            if step.verb == "deploy":
                hint = "To restart a server with a new release, use 'upgrade'."
                raise Failure("a plan can't contain 'deploy'", hint, code=BAD_INPUT)
        plan = expand_steps(plan)
        parse(plan.scenario(plan.steps), name)
    except BadScenario as bad:
        raise _rejection(bad) from None
    if not plan.change_positions:
        help = f"Specify the steps with -do:\n    raftsim plan {shlex.quote(file)} -do='stop n2; start n2'"
        raise Failure(f"{file} has no step that changes the cluster", help, code=BAD_INPUT)
    for zone_hint in new_zones(plan):
        on_hint(zone_hint)
    return plan


def _typed_plan(text: str, name: str, do: str, on_hint: Callable[[str], None]) -> Plan:
    """Return the plan with the steps from -do. Raises BadScenario or Failure, reporting errors in the file first."""
    cluster = parse(text, name, only=HEAD).cluster
    try:
        document = _document(text)
        for hint in ignored_keys(document):
            on_hint(hint)
        head = Plan(head_of(document), ())
        return plan_of(read(scenario_of(do, head.scenario(()), planned=True).text, planned=True))
    except FieldError as mistake:
        raise BadScenario(name, [mistake.problem]) from None
    except BadScenario as bad:
        if cluster.membership_known:
            raise
        # The steps may be right, and name a server that the model lacks.
        gap = unknown_membership(cluster.product)
        note = f"Servers may be missing, because {gap.reason}.\n{gap.advice}\n    {gap.command}"
        raise Failure(f"{_rejection(bad).message}\n{note}", code=BAD_INPUT) from None


def _rejection(bad: BadScenario) -> Failure:
    return bad_input(bad.lines(), "nothing ran")


def _document(text: str) -> Document:
    """Return the file's keys, including those that earlier releases of `twin` wrote as comments."""
    document = read(text, planned=True)
    if isinstance(document, dict) and isinstance(document.get("cluster"), dict):
        document["cluster"] = keys_of_twin(text) | document["cluster"]
    return document if isinstance(document, dict) else {}
