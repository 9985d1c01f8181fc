"""The lazy `dataclass` decorator creates classes that behave like the standard decorator's."""

from __future__ import annotations

import copy
import dataclasses
import inspect
import pickle
from collections.abc import Callable
from dataclasses import field
from itertools import product
from typing import Any, ClassVar, get_type_hints

import pytest

from raftsim.base import lazy_dataclass

FLAGS = ("frozen", "slots", "kw_only", "eq")
OPTIONS = [dict(zip(FLAGS, values, strict=True)) for values in product((False, True), repeat=len(FLAGS))]


def define(decorator: Callable[..., Any], options: dict[str, bool]) -> dict[str, Any]:
    """Return classes that cover every kind of field and method."""

    @decorator(**options)
    class Empty:
        pass

    @decorator(**options)
    class Fields:
        limit: ClassVar[int] = 3
        name: str
        size: int = 1
        tags: tuple[str, ...] = field(default_factory=tuple)
        note: str = field(default="", compare=False, repr=False)
        weight: int = field(default=0, hash=False, kw_only=True)
        cache: list[int] = field(default_factory=list, init=False, compare=False)
        level: int = field(default=7, init=False)
        double: int = field(init=False)

        def __post_init__(self) -> None:
            object.__setattr__(self, "double", 2 * self.size)

    @decorator(**options)
    class Subclass(Fields):
        extra: int = 5

    @dataclasses.dataclass(**options)
    class StandardSubclass(Fields):
        extra: int = 5

    class PlainSubclass(Fields):
        pass

    @decorator(**options)
    class OwnMethods:
        name: str

        def __repr__(self) -> str:
            return "own"

        def __eq__(self, other: object) -> bool:
            return True

        def __hash__(self) -> int:
            return 11

    return {cls.__name__: cls for cls in (Empty, Fields, Subclass, StandardSubclass, PlainSubclass, OwnMethods)}


def attempt(action: Callable[[], object]) -> object:
    try:
        return action()
    except (TypeError, AttributeError, ValueError) as error:
        return type(error), str(error)


def behavior(cls: Any) -> dict[str, object]:
    def create(**values: object) -> Any:
        return cls(name="a", **values) if dataclasses.fields(cls) else cls()

    def hashes_equal(**values: object) -> bool:
        first, second = create(), create(**values)
        return hash(first) == hash(second)

    actions: dict[str, Callable[[], object]] = {
        "repr": lambda: repr(create(size=2, tags=("x",), note="hidden")),
        "defaults": lambda: dataclasses.asdict(create()),
        "positional": lambda: repr(cls("a", 2)),
        "missing argument": lambda: repr(cls()),
        "unknown argument": lambda: cls(level=1),
        "parameters": lambda: [(p.name, p.kind, p.annotation) for p in inspect.signature(cls).parameters.values()],
        "equal": lambda: create() == create(note="ignored"),
        "unequal": lambda: create() == create(weight=1),
        "other type": lambda: create() == ("a",),
        "same hash": lambda: hashes_equal(weight=1),
        "other hash": lambda: hashes_equal(size=2),
        "assign": lambda: setattr(create(), "name", "b") if dataclasses.fields(cls) else None,
        "delete": lambda: delattr(create(), "name") if dataclasses.fields(cls) else None,
        "replace": lambda: repr(dataclasses.replace(create(), size=4)),
        "copy": lambda: repr(copy.deepcopy(create())),
        "match": lambda: cls.__match_args__,
        "slots": lambda: hasattr(create(), "__dict__"),
    }
    return {name: attempt(action) for name, action in actions.items()}


@pytest.mark.parametrize("options", OPTIONS, ids=lambda options: "+".join(filter(options.get, options)) or "plain")
def test_classes_behave_like_standard_dataclasses(options: dict[str, bool]) -> None:
    standard = define(dataclasses.dataclass, options)
    for name, cls in define(lazy_dataclass.dataclass, options).items():
        assert behavior(cls) == behavior(standard[name]), name


@lazy_dataclass.dataclass(frozen=True, slots=True)
class Point:
    x: int
    y: int = 0


def test_a_frozen_instance_can_be_pickled() -> None:
    assert pickle.loads(pickle.dumps(Point(1, 2))) == Point(1, 2)


def test_hash_matches_standard_dataclass() -> None:
    assert hash(Point(1, 2)) == hash((1, 2))


def test_a_frozen_instance_rejects_new_attributes() -> None:
    with pytest.raises(dataclasses.FrozenInstanceError):
        Point(1).z = 2


def test_a_method_is_generated_on_first_use() -> None:
    @lazy_dataclass.dataclass
    class Node:
        children: list[Node]

    assert not inspect.isfunction(vars(Node)["__init__"])
    node = Node([])
    assert inspect.isfunction(vars(Node)["__init__"])
    assert not inspect.isfunction(vars(Node)["__repr__"])
    node.children.append(node)
    assert repr(node).endswith("Node(children=[...])")


@lazy_dataclass.dataclass
class Polygon:
    origin: Point
    corners: list[Point] = field(default_factory=list)


def test_constructor_annotations_resolve_in_the_defining_module() -> None:
    assert get_type_hints(Polygon.__init__) == {"origin": Point, "corners": list[Point], "return": type(None)}
    assert inspect.signature(Polygon, eval_str=True).parameters["origin"].annotation is Point


def test_the_signature_shows_a_default_factory() -> None:
    assert repr(inspect.signature(Polygon).parameters["corners"].default) == "<factory>"
