"""Chooses arguments by recipes, which say where each value comes from and so carry over to other states.

For example, a recipe for `pay` may be "the key of an open invoice, and that invoice's total". The search keeps the
recipes that reach each path through a method, and mutates them.
"""

import re
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta
from decimal import Decimal
from enum import Enum, auto
from functools import lru_cache
from random import Random
from typing import Any, Final, NamedTuple
from uuid import UUID

from raftsim.replicated.extremes import LONG_LOOP
from raftsim.replicated.methods import Method
from raftsim.testing.class_search.checked_instance import encoded
from raftsim.testing.class_search.comparisons import boundaries
from raftsim.testing.class_search.known_values import Fact, KnownValues, Record
from raftsim.testing.class_search.scalars import Scalars
from raftsim.testing.class_search.templates import Templates
from raftsim.testing.derived_rules import LARGE

_DURATIONS: Final = [timedelta(seconds=seconds) for seconds in (1, 10, 60, 600, 3600, 86_400, 7 * 86_400, 40 * 86_400)]
# Amounts to add to a value. The first is the step to a neighbor.
_STEPS: Final[dict[type, Sequence[Any]]] = {
    int: (1, 2, 5, 10, 60, 100, 1000),
    float: (1.0, 0.5, 10.0, 60.0, 1000.0),
    Decimal: tuple(map(Decimal, ("0.01", "1", "10", "100"))),
    date: [timedelta(days=days) for days in (1, 2, 7, 31, 366)],
    datetime: _DURATIONS,
    timedelta: _DURATIONS,
}
_GOOD_RULES: Final = 30


class Origin(Enum):
    TEMPLATE = auto()  # the value in the recipe's template
    RANDOM = auto()  # another value of its type hint
    UNUSED = auto()  # a value that no call has had
    CONSTANT = auto()  # a constant in the class's code
    RELATED = auto()  # a known value, from the record that's closest to those of the other arguments
    ANY = auto()  # a known value, from any record
    LARGEST = auto()  # the largest known value, such as the current time


@dataclass(frozen=True, slots=True)
class Rule:
    """How to choose one scalar. `source` is a constant or a source of known values, and `status` selects a record.

    With `boundary`, the value is then replaced with one that the method compares it with. Finally, `step` is added.
    """

    origin: Origin
    source: Any = None
    status: tuple[Any, ...] | None = None
    boundary: int | None = None
    step: Any = None


class Recipe(NamedTuple):
    """`template` has arguments that give the lengths of collections. `rules` are by the names of their scalars."""

    template: dict[str, Any]
    rules: dict[str, Rule]


class Choice(NamedTuple):
    """Arguments, the recipe that they followed, and the status of the first record that they came from."""

    arguments: dict[str, Any]
    recipe: Recipe
    status: tuple[Any, ...]
    has_huge_number: bool


class Chooser:
    """Creates and follows recipes. `try_call` runs a method on a copy of the current state."""

    def __init__(
        self,
        rng: Random,
        scalars: Scalars,
        templates: Templates,
        constants: Sequence[Any],
        try_call: Callable[[Method, dict[str, Any]], object],
    ) -> None:
        self._rng = rng
        self._scalars = scalars
        self._templates = templates
        self._constants = constants
        self._try_call = try_call
        self._unused = 0
        self._good_rules: dict[str, deque[Rule]] = {}  # by parameter name, which methods tend to share

    def start_sequence(self, length: int) -> None:
        """Call this before continuing a sequence of `length` calls."""
        self._unused = 100 + 10 * length

    def note_success(self, recipe: Recipe) -> None:
        for name, rule in recipe.rules.items():
            self._good_rules.setdefault(name, deque(maxlen=_GOOD_RULES)).append(rule)

    def new_recipe(self, method: Method) -> Recipe:
        return Recipe(self._templates.arguments(method), {})

    def mutated(self, method: Method, recipe: Recipe) -> Recipe:
        rng, (template, rules) = self._rng, recipe
        if not rules:
            return self.new_recipe(method)
        name, rule = rng.choice(list(rules.items()))
        chance = rng.random()
        if chance < 0.15:
            parameter = rng.choice(list(template))
            return Recipe(template | {parameter: self._templates.arguments(method)[parameter]}, rules)
        if chance < 0.3 and rule.status:
            return Recipe(template, rules | {name: replace(rule, status=None)})
        if chance < 0.65:
            kind = next((type(value) for path, value in self._scalars.split_arguments(template) if path == name), None)
            if kind in _STEPS or (kind is str and chance > 0.55):
                return Recipe(template, rules | {name: self._at_boundary(rule, kind)})
        return Recipe(template, {other: rule for other, rule in rules.items() if other != name})

    def follow(self, method: Method, recipe: Recipe, known: KnownValues, *, stays: bool) -> Choice:
        """Choose arguments, and add the rules that the recipe lacks. `stays` prefers the last call's records."""
        scalars = self._scalars.split_arguments(recipe.template)
        rules, values = dict(recipe.rules), list[Any]()
        records: list[Record] = []
        earlier: dict[str, Any] = {}
        records_before: dict[str, int] = {}
        status: tuple[Any, ...] | None = None
        for name, value in scalars:
            if name in earlier:  # The next item of a collection needs other records than the last one.
                del records[records_before[name] :]
            records_before[name] = len(records)
            rule = rules[name] = rules.get(name) or self._new_rule(name, type(value), known, earlier)
            if rule.origin in (Origin.RELATED, Origin.ANY, Origin.LARGEST) and rule.source not in earlier:
                anchors = records or ([known.last_call] if stays and name not in earlier else [])
                if fact := self._fact(rule, known, type(value), anchors):
                    value, record = fact
                    if rule.origin is Origin.RELATED:
                        records.append(record)
                        status = record.status if status is None else status
                        rules[name] = rule if rule.status is not None else replace(rule, status=record.status)
            else:
                value = self._own_value(rule, method, name, value, earlier)
            value = earlier[name] = value if rule.boundary is not None else _plus(value, rule.step)
            values.append(value)
        probed = [position for position, (name, _) in enumerate(scalars) if rules[name].boundary is not None]
        for position in probed[:3]:
            values[position] = self._boundary(method, recipe.template, values, position, rules[scalars[position][0]])
        arguments = self._scalars.join_arguments(recipe.template, values)
        return Choice(arguments, Recipe(recipe.template, rules), status or (), _largest(values) > LONG_LOOP)

    def _new_rule(self, name: str, kind: type, known: KnownValues, earlier: dict[str, Any]) -> Rule:
        rng, is_ordered = self._rng, kind in _STEPS
        if name in self._good_rules and rng.random() < 0.4:
            rule = rng.choice(self._good_rules[name])
            return replace(rule, status=None)
        sources = known.sources_of(kind) + [other for other, value in earlier.items() if type(value) is kind]
        constants = [constant for constant in self._constants if type(constant) is kind and _is_small(constant)]
        weights = {
            Origin.TEMPLATE: 2,
            Origin.RANDOM: 3 if is_ordered else 2,
            Origin.UNUSED: 2 * (kind in (str, UUID, bytes)) + (kind is int),
            Origin.CONSTANT: 2 * bool(constants),
            Origin.RELATED: 8 * bool(sources),
            Origin.ANY: bool(sources),
            Origin.LARGEST: bool(sources and is_ordered) * (4 if kind in (date, datetime) else 1),
        }
        [origin] = rng.choices(list(weights), list(weights.values()))
        if origin is Origin.CONSTANT:
            return Rule(origin, rng.choice(constants))
        rule = Rule(origin)
        if origin in (Origin.RELATED, Origin.ANY, Origin.LARGEST):
            [source] = rng.choices(sources, [_likeness(name, source) for source in sources])
            rule = Rule(origin, source)
            if is_ordered and rng.random() < (0.8 if origin is Origin.LARGEST or rule.source in earlier else 0.4):
                signs = (1, 1, 1, -1) if origin is Origin.LARGEST else (1, -1)
                rule = replace(rule, step=rng.choice(_STEPS[kind]) * rng.choice(signs))
        return self._at_boundary(rule, kind) if is_ordered and rng.random() < 0.15 else rule

    def _at_boundary(self, rule: Rule, kind: type) -> Rule:
        step = _STEPS[kind][0] * self._rng.choice((0, 0, 1, -1)) if kind in _STEPS else None
        return replace(rule, boundary=self._rng.choice((0, 0, 0, 1, 1, 2, 3)), step=step)

    def _own_value(self, rule: Rule, method: Method, name: str, value: Any, earlier: dict[str, Any]) -> Any:
        if rule.origin is Origin.TEMPLATE:
            return value
        if rule.origin is Origin.RANDOM:
            return self._templates.scalar(method, name, value)
        if rule.origin is Origin.UNUSED:
            self._unused += 1
            return _numbered(value, self._unused)
        chosen = rule.source if rule.origin is Origin.CONSTANT else earlier[rule.source]
        return chosen if type(chosen) is type(value) else value

    def _fact(self, rule: Rule, known: KnownValues, kind: type, anchors: list[Record]) -> Fact | None:
        facts = [fact for fact in known.facts(rule.source) if type(fact[0]) is kind and _is_small(fact[0])]
        if len(facts) > 1 and rule.origin is Origin.LARGEST:
            with suppress(TypeError):  # Naive and aware times can't be compared.
                return max(facts, key=lambda fact: fact[0])
        if len(facts) > 1 and rule.origin is Origin.RELATED:
            wanted = rule.status if self._rng.random() < 0.7 else None
            scores = [2 * sum(map(record.closeness, anchors)) + (record.status == wanted) for _, record in facts]
            best = max(scores)
            facts = [fact for fact, score in zip(facts, scores, strict=True) if score == best]
        return self._rng.choice(facts) if facts else None

    def _boundary(self, method: Method, template: dict[str, Any], values: list[Any], position: int, rule: Rule) -> Any:
        def run(probe: Any) -> object:
            probed = [*values[:position], probe, *values[position + 1 :]]
            return self._try_call(method, self._scalars.join_arguments(template, probed))

        # A method may rely on its type hints, even to finish.
        is_valid = encoded(method, self._scalars.join_arguments(template, values)) is not None
        found = boundaries(values[position], run) if is_valid and _largest(values) <= LONG_LOOP else []
        return _plus(found[(rule.boundary or 0) % len(found)], rule.step) if found else values[position]


def _largest(values: list[Any]) -> int:
    return max((abs(value) for value in values if type(value) is int), default=0)


def _plus(value: Any, step: Any) -> Any:
    try:
        return value + step if step else value
    except ArithmeticError, TypeError:
        return value


def _numbered(like: Any, number: int) -> Any:
    forms: dict[type, Any] = {int: number, str: f"k{number}", bytes: b"k%d" % number, UUID: UUID(int=number)}
    return forms.get(type(like), like)


def _is_small(value: object) -> bool:
    """Sums of reused amounts would grow exponentially, and a method may loop or allocate in proportion to one."""
    if isinstance(value, Decimal) and value.is_nan():
        return False
    return not isinstance(value, int | float | Decimal) or -LARGE <= value <= LARGE


@lru_cache(maxsize=4096)
def _likeness(name: str, source: str) -> int:
    """Return a weight for taking a parameter from a source. For example, "order_id" resembles "orders.key"."""
    shared = _words(name) & _words(source)
    return 1 + source.endswith(".key") + 4 * len(shared) + 6 * (name.rpartition(".")[2] == source.rpartition(".")[2])


def _words(path: str) -> set[str]:
    return {"id" if word in ("key", "result") else word.removesuffix("s") for word in re.split(r"[._]", path)}
