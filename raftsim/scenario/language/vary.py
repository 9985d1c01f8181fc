"""Parse the `vary` section, choose its values for each seed, and substitute them for `$name` references.

A file is validated against every extreme value, one variable at a time, so that no seed can make it invalid.
"""

import re
from bisect import bisect_right
from collections.abc import Callable, Iterator, Mapping
from copy import copy
from dataclasses import dataclass
from itertools import combinations, pairwise
from random import Random
from typing import Any, Final

from raftsim.base.quoting import quoted
from raftsim.scenario.language.bound_names import NAME
from raftsim.scenario.language.read_scenario import CHOICE_KEYS
from raftsim.scenario.language.yaml_fields import Field, Notes

MAX_NAMES: Final = 16
MAX_OPTIONS: Final = 16
MAX_EXPANDED_CHARS: Final = 4_000_000  # summed over the extreme values, since each one is validated
USE: Final = re.compile(r"\$([A-Za-z0-9_-]+)")
AMOUNT: Final = re.compile(r"(\d{1,12}(?:\.\d{1,9})?)([a-z%]*)")
FIXED: Final = ("vary", "nodes")  # every seed must use the same set of servers
_RANGES: Final = 4  # the number of groups that a uniform range is divided into

Values = Mapping[str, Any]  # name -> YAML node


@dataclass(frozen=True, slots=True)
class Choice:
    """One entry in `vary`. The file is validated against each value in `extremes`.

    A sweep compares the runs in each of the `groups`. `group_of` returns the group that a drawn value belongs to.
    """

    extremes: tuple[Any, ...]
    draw: Callable[[Random], Any]
    groups: tuple[str, ...]
    group_of: Callable[[Any], str]


def read_choices(field: Field) -> dict[str, Choice]:
    """Parse the `vary` section.

    For example:

        loss: {uniform: [0, 5%]}
        size: {choose: [1, 64]}
        chaos: {subset: [crash, pause], at_least: 1}
    """
    pairs = field.pairs("'vary'", "{loss: {uniform: [0, 5%]}}")
    if len(pairs) > MAX_NAMES:
        raise field.problem(f"'vary' can define at most {MAX_NAMES} variables, got {len(pairs)}")
    choices = {}
    for name, value in pairs:
        if not NAME.fullmatch(name.word):
            raise name.problem(
                f"a name must start with a letter and contain only a-z, 0-9, '-', and '_', got {name.show()}"
            )
        choices[name.word] = _choice(value)
    return choices


def _choice(field: Field) -> Choice:
    block = field.block("a 'vary' entry", CHOICE_KEYS)
    kinds = [key for key in ("uniform", "choose", "subset") if key in block]
    if len(kinds) != 1:
        raise field.problem(f"expected 'uniform', 'choose', or 'subset', got {field.show()}")
    value = block.entries[kinds[0]][1]
    options = list(value.items(f"'{kinds[0]}'"))
    if not 0 < len(options) <= MAX_OPTIONS:
        raise value.problem(f"expected 1 to {MAX_OPTIONS} values, got {len(options)}")
    if kinds[0] == "uniform":
        return _uniform(value, options)
    nodes = [option.node for option in options]
    if kinds[0] == "choose":
        return Choice(tuple(nodes), lambda rng: rng.choice(nodes), tuple(dict.fromkeys(map(_text, nodes))), _text)
    min_count = block.get("at_least", lambda item: item.integer(0, len(nodes)), 1)
    return Choice(
        (value.node,), lambda rng: _subset(value.node, rng, min_count), *_subset_groups(value.node, min_count)
    )


def _subset_groups(node: Any, min_count: int) -> tuple[tuple[str, ...], Callable[[Any], str]]:
    """Give each subset its own group, or group them by size if there are too many."""
    count = len(node.value)
    sizes = range(min_count, count + 1)
    if 2**count > MAX_OPTIONS:
        return tuple(f"{size} of {count}" for size in sizes), lambda subset: f"{len(subset.value)} of {count}"
    subsets = (_with(node, items) for size in sizes for items in combinations(node.value, size))
    return tuple(dict.fromkeys(map(_text, subsets))), _text


def _subset(node: Any, rng: Random, min_count: int) -> Any:
    """Return a random subset of at least `min_count` items, in their original order."""
    count = rng.randint(min_count, len(node.value))
    chosen = set(rng.sample(range(len(node.value)), count))
    return _with(node, [item for index, item in enumerate(node.value) if index in chosen])


def _uniform(field: Field, bounds: list[Field]) -> Choice:
    """Parse a uniform range whose bounds have the same unit. Integer bounds produce integers."""
    amounts = [AMOUNT.fullmatch(bound.word) for bound in bounds]
    low, high = amounts if len(amounts) == 2 else (None, None)
    if low is None or high is None or (low[2] != high[2] and float(low[1]) and float(high[1])):
        raise field.problem(f"expected two values with the same unit, such as [1ms, 5ms], got {field.show()}")
    minimum = float(low[1])
    maximum = float(high[1])
    unit = high[2] or low[2]
    if minimum > maximum:
        raise field.problem(f"the minimum must not exceed the maximum, got {field.show()}")
    is_integer = not unit and all(bound.is_integer for bound in bounds)

    def draw(rng: Random) -> Any:
        amount = str(rng.randint(int(minimum), int(maximum))) if is_integer else f"{rng.uniform(minimum, maximum):.6f}"
        return _with(bounds[1].node, amount + unit)

    if is_integer and maximum - minimum < MAX_OPTIONS:
        integers = tuple(map(str, range(int(minimum), int(maximum) + 1)))
        return Choice((bounds[0].node, bounds[1].node), draw, integers, _text)
    edges = [minimum + (maximum - minimum) * number / _RANGES for number in range(_RANGES + 1)]
    ranges = [f"{start:g}{unit} to {end:g}{unit}" for start, end in pairwise(edges)]

    def range_of(node: Any) -> str:
        return ranges[bisect_right(edges[1:-1], float(node.value.removesuffix(unit)))]

    return Choice((bounds[0].node, bounds[1].node), draw, tuple(dict.fromkeys(ranges)), range_of)


def extremes(choices: Mapping[str, Choice]) -> Iterator[Values]:
    """Yield the first value of every variable, then each remaining extreme value, one variable at a time."""
    first = {name: choice.extremes[0] for name, choice in choices.items()}
    yield first
    for name, choice in choices.items():
        yield from ({**first, name: other} for other in choice.extremes[1:])


def check_expansion(root: Field, choices: Mapping[str, Choice]) -> None:
    """Raise FieldError if the substituted documents would be too large. Like a YAML alias, `$name` multiplies text."""
    longest = {
        name: max(len(Field(node, root.problems).render()) for node in choice.extremes)
        for name, choice in choices.items()
    }
    text = root.render()
    chars = len(text) + sum(longest.get(name, 0) for name in USE.findall(text))
    if chars * len([*extremes(choices)]) > MAX_EXPANDED_CHARS:
        raise root.problem(f"'vary' expands the scenario to more than {MAX_EXPANDED_CHARS:,} characters")


def draw_values(choices: Mapping[str, Choice], seed: int) -> Values:
    return {name: choice.draw(Random(f"{seed}/vary/{name}")) for name, choice in choices.items()}


def substitute(root: Field, values: Values) -> Field:
    """Substitute values for `$name` references in the document. Unknown names are reported and left unchanged."""
    return Field(_substitute(root.node, values, root, fixed=False), root.problems)


def _substitute(node: Any, values: Values, root: Field, *, fixed: bool) -> Any:
    if node.id == "mapping":
        pairs = [
            (key, _substitute(value, values, root, fixed=fixed or key.value in FIXED)) for key, value in node.value
        ]
        return _with(node, pairs)
    if node.id == "sequence":
        return _with(node, [_substitute(item, values, root, fixed=fixed) for item in node.value])
    reference = USE.fullmatch(str(node.value))
    if reference is None:
        return node
    field = Field(node, root.problems)
    if fixed or reference[1] not in values:
        unknown = f"{quoted(reference[1])} isn't defined in 'vary'{field.hint(reference[1], values)}"
        root.problems.append(
            field.problem("variables can't be used in 'nodes' or 'vary'" if fixed else unknown).problem
        )
        return node
    value = copy(values[reference[1]])
    value.start_mark = node.start_mark  # Report errors at the position of `$name`.
    return value


def _with(node: Any, value: Any) -> Any:
    changed = copy(node)
    changed.value = value
    return changed


def _text(node: Any) -> str:
    return Field(node, Notes()).render()
