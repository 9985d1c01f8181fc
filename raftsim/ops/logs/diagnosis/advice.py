"""Choose the repair steps to print. All advice passes through this module, which enforces two rules.

1. A step that removes a server or discards data needs a proven cause that hasn't ended, and a clear target.
2. A command is printed only for the product and distribution that it was written for.

A step's templates can use these commands: `{program}`, `{members}`, `{status}`, `{health}`, `{remove}`, `{add}`, and
`{unseal}`. `{restore}` is a description of how to recover from quorum loss.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from shlex import quote
from typing import Final

from raftsim.ops.logs.catalog import KnownCause, StepTemplate
from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.wording import placeholders, sentence, substitute
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.why.findings import Confidence, Step
from raftsim.products.facts import Product
from raftsim.products.procedures import Operation
from raftsim.products.registry import PRODUCTS

# What a description says instead of a command that isn't known.
_WITHOUT_COMMANDS: Final = {
    "program": "the product's CLI",
    "members": "the list of members",
    "status": "the servers' status",
    "health": "the cluster's health",
    "remove": "the command that removes a member",
    "add": "the command that adds a member",
    "unseal": "the command that unseals a server",
    "restore": "follow the disaster recovery guide for your product",
}
_CONFIRM_FIRST: Final = Step(
    "These logs alone don't justify removing a server or discarding data. If the problem remains, check the running"
    " cluster to see how to recover",
    "raftsim why",
)


def steps_for(conclusion: Conclusion) -> tuple[Step, ...]:
    """Return the steps that are safe to print for a conclusion."""
    if conclusion.is_harmless:
        return ()
    steps = list(_steps(conclusion.cause, conclusion.product, conclusion.distribution, conclusion.values))
    safe_steps = [step for step in steps if not step.destructive]
    is_justified = conclusion.confidence is Confidence.PROVEN and conclusion.is_ongoing and conclusion.has_repair_target
    if is_justified or safe_steps == steps:
        return tuple(steps)
    return (*safe_steps, _CONFIRM_FIRST) if conclusion.is_ongoing else tuple(safe_steps)


def check_for(conclusion: Conclusion, template: StepTemplate) -> Step:
    """Fill in a read-only check with the commands for a conclusion's product."""
    facts = PRODUCTS.get(conclusion.product)
    return _fill_in(template, conclusion.values, _commands(facts) if facts and not conclusion.distribution else None)


def printable_repairs(product: str, distribution: str = "") -> dict[str, tuple[Step, ...]]:
    """Return every step that `explain` can print for a product, by cause ID. The affected server is called SERVER."""
    causes = catalog_for(product).causes
    values = {"server": "SERVER", "peer": "PEER", "peers": "PEERS", "old": "SERVER", "reporters": "PEERS"}
    repairs = {name: tuple(_steps(cause, product, distribution, values)) for name, cause in sorted(causes.items())}
    return {name: steps for name, steps in repairs.items() if steps}


def _steps(cause: KnownCause, product: str, distribution: str, values: Mapping[str, str]) -> Iterator[Step]:
    facts = PRODUCTS.get(product)
    for template in _templates(cause, product):
        if template.distributions is not None and distribution not in template.distributions:
            continue
        fits_distribution = not distribution or template.distributions is not None
        commands = _commands(facts) if facts and fits_distribution else None
        step = _fill_in(template, values, commands)
        yield step
        if facts and commands and template.procedure:
            yield from _procedure_steps(facts, template.procedure, step, values)


def _templates(cause: KnownCause, product: str) -> Iterator[StepTemplate]:
    for step in cause.steps:
        yield from catalog_for(product).repairs[step] if isinstance(step, str) else (step,)


def _fill_in(template: StepTemplate, values: Mapping[str, str], commands: Mapping[str, str] | None) -> Step:
    """Fill in a step. If `commands` is None, the step keeps its command only if that works with every product."""
    step = template.step
    names = placeholders(step.command)
    if commands is None:
        has_command = template.is_generic and names.isdisjoint(_WITHOUT_COMMANDS)
    else:
        has_command = all(commands.get(name, True) for name in names)

    def shell_value(name: str) -> str:
        return (commands or {}).get(name) or quote(values.get(name) or name.upper())

    words = {**values, **_WITHOUT_COMMANDS, **{name: text for name, text in (commands or {}).items() if text}}
    return replace(
        step,
        description=sentence(step.description, words),
        command=substitute(step.command, shell_value) if has_command else "",
        condition=substitute(step.condition, lambda name: words.get(name) or "the server"),
    )


def _commands(facts: Product) -> dict[str, str]:
    return {
        "program": facts.program,
        "members": facts.members,
        "status": facts.status_command,
        "health": facts.states_command if facts.health == facts.alarm_command else facts.health,
        "remove": facts.remove("ID"),
        "add": _first_command(facts, "add"),
        "unseal": _first_command(facts, "unseal"),
        "restore": facts.restore,
    }


def _first_command(facts: Product, operation: Operation) -> str:
    instructions = facts.procedures[operation].instructions if operation in facts.procedures else ()
    return next((step.command.format(name="NAME", id="ID") for step in instructions if step.command), "")


def _procedure_steps(
    facts: Product, operations: tuple[Operation, ...], parent: Step, values: Mapping[str, str]
) -> Iterator[Step]:
    """Yield the instructions that `plan` uses for these operations. They're as destructive as the step they follow."""
    condition = "the previous step succeeded" if parent.destructive else ""
    for operation in operations:
        for instruction in facts.procedures[operation].instructions:
            if instruction.action != "wait":
                text = instruction.text.format(name=values.get("server", "the server"))
                command = instruction.command.format(name="NAME", id="ID")
                yield Step(text[0].upper() + text[1:], command, parent.destructive, condition)
