"""Puts each extreme value, in turn, into calls that have succeeded. Random calls would only try a few of them."""

from collections import defaultdict
from collections.abc import Iterator
from itertools import chain, zip_longest
from typing import Any

from raftsim.replicated.choices import choices_of
from raftsim.replicated.methods import Method
from raftsim.replicated.shapes import Form, Shape
from raftsim.testing.class_search.checked_instance import EncodedCall, encoded
from raftsim.testing.class_search.code_paths import Path
from raftsim.testing.class_search.scalars import Scalars

Calls = list[EncodedCall]


class ExtremeCalls:
    """Keeps the shortest known sequence that ends with each successful path through a method."""

    def __init__(self, scalars: Scalars) -> None:
        self._scalars = scalars
        self._successes: defaultdict[Method, dict[Path, Calls]] = defaultdict(dict)

    def add_success(self, calls: Calls, path: Path) -> None:
        known = self._successes[calls[-1].method]
        known[path] = min(known.get(path, calls), calls, key=len)

    def sequences(self) -> Iterator[tuple[Calls, Calls]]:
        """Yield calls that have passed before, and the calls to check after them. Each method's longest path is first.

        A value may only do harm once it's stored, as a naive datetime does, so earlier calls get extreme values too.
        """
        ranked = [[paths[path] for path in sorted(paths, key=len, reverse=True)] for paths in self._successes.values()]
        for rank in zip_longest(*ranked):
            successes = list(filter(None, rank))
            last = ((calls, len(calls) - 1) for calls in successes)
            earlier = ((calls, position) for calls in successes for position in _latest_of_each_method(calls[:-1]))
            for calls, position in chain(last, earlier):
                for variant in self._variants(calls[position]):
                    yield calls[:position], [variant, *(calls[position + 1 :] or calls[position:])]

    def _variants(self, call: EncodedCall) -> Iterator[EncodedCall]:
        arguments = call.arguments()
        for parameter, argument in arguments.items():
            scalars = list(self._scalars.split(parameter, argument))
            values = [value for _, value in scalars]
            for position in {name: position for position, (name, _) in enumerate(scalars)}.values():
                for extreme in _extremes(call.method.parameters[parameter].shape, type(values[position])):
                    changed = self._scalars.join(argument, iter([*values[:position], extreme, *values[position + 1 :]]))
                    if variant := encoded(call.method, arguments | {parameter: changed}):
                        yield variant


def _latest_of_each_method(calls: Calls) -> list[int]:
    return list({call.method: position for position, call in enumerate(calls)}.values())


def _extremes(parameter: Shape, kind: type) -> list[Any]:
    shapes = [shape for shape in parameter.reachable if shape.form is Form.SCALAR and shape.cls is kind]
    return list({repr(value): value for shape in shapes for value in chain(*choices_of(shape).extremes)}.values())
