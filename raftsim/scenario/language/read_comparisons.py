"""Parse integers and comparisons, such as `>= 20` or `>= leader.committed - 10`."""

import re
from typing import Final

from raftsim.base.quoting import quoted
from raftsim.scenario.language.bound_names import Names
from raftsim.scenario.language.schema import ALIASES
from raftsim.scenario.language.yaml_fields import Field
from raftsim.scenario.model.conditions import NUMBERS, Relative
from raftsim.server.faults.message_match import OPERATORS, Comparison

COMPARISON_PATTERN: Final = re.compile(r"(>=|<=|==|!=|>|<)?\s*(\d{1,15})")
RELATIVE: Final = re.compile(
    r"(>=|<=|==|!=|>|<)?\s*([a-z][a-z0-9_-]*(?:\.\d{1,2})?)\.([a-z_]+)\s*(?:([+-])\s*(\d{1,9}))?"
)


def comparison(field: Field) -> Comparison:
    """Parse an integer or a comparison such as `>= 20`."""
    match = COMPARISON_PATTERN.fullmatch(str(field.node.value)) if field.node.id == "scalar" else None
    if match is None:
        operators = ", ".join(OPERATORS)
        raise field.problem(f'expected an integer or a comparison such as ">= 20" ({operators}), got {field.show()}')
    return Comparison(match[1] or "==", int(match[2]))


def number(field: Field, names: Names) -> Comparison | Relative:
    """Parse a comparison that may refer to another server, such as `>= survivor.committed - 10`."""
    match = RELATIVE.fullmatch(str(field.node.value)) if field.node.id == "scalar" else None
    if match is None:
        return comparison(field)
    sign, server, name, plus_or_minus, offset = match.groups()
    name = ALIASES.get(name, name)
    if name not in NUMBERS:
        raise field.problem(f"unknown server field {quoted(name)}{field.hint(name, NUMBERS)}")
    return Relative(
        sign or "==", names.stable_selector_named(field, server), name, int(f"{plus_or_minus or ''}{offset or 0}")
    )
