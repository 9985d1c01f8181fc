"""A generated class is refused by name, or behaves the same with a restart after every command as without any."""

from dataclasses import fields, is_dataclass
from datetime import datetime
from functools import partial
from typing import NamedTuple

from hypothesis import HealthCheck, event, given, seed, settings
from hypothesis import strategies as st

from raftsim.replicated import Call
from tests.depth import scaled
from tests.replicated.test_adapter import restored, saved
from tests.replicated.test_hints import load

DEFINITIONS = """
type Maybe[T] = T | None
type Nested[T] = tuple[T, list[Nested[T]]]
class Color(Enum):
    RED = "red"
@dataclass
class Box[T = Decimal]:
    item: T
@dataclass
class Derived[T](Box[list[T]]):
    pass
@dataclass(frozen=True)
class Frozen[T]:
    item: T
@dataclass
class Checked[T]:
    item: T
    def __post_init__(self): pass
    def list(self) -> list[int]: ...
class Pair[T](NamedTuple):
    item: T
    count: int = 0
class Row[T](TypedDict):
    item: T
    note: NotRequired[str]
"""


class Typed(NamedTuple):
    """A hint, and a strategy for the source of its values."""

    hint: str
    values: st.SearchStrategy


SCALARS = {
    "int": ["0", "-1", "1 << 70"],
    "float": ["0.5", "float('inf')", "-0.0"],
    "str": ["''", "'é'"],
    "bytes": ["b'\\xff'"],
    "bool": ["True"],
    "Decimal": ["Decimal('1.10')"],
    "UUID": ["UUID(int=1)"],
    "date": ["date(2024, 2, 29)"],
    "datetime.datetime": ["datetime.datetime(2024, 1, 1, tzinfo=datetime.UTC)"],
    "Color": ["Color.RED"],
    "Literal['a', 1]": ["'a'", "1"],
    "tuple[int, str]": ["(1, 'a')"],
    "frozenset[int]": ["frozenset({1, 2})"],
}
# Each template gets an item's hint, or two of its values.
WRAPPERS = {
    "list[{0}]": ["[]", "[{0}, {1}]", "[{0} for _ in range(300)]"],
    "tuple[{0}, ...]": ["({0}, {1})"],
    "tuple[int, {0}]": ["(1, {0})"],
    "deque[{0}]": ["deque([{0}])"],
    "dict[str, {0}]": ["{{'b': {0}, 'a': {1}}}"],
    "frozendict[int, {0}]": ["frozendict({{1: {0}}})"],
    "Maybe[{0}]": ["None", "{0}"],
    "Nested[{0}]": ["({0}, [({1}, [])])"],
    "Box[{0}]": ["Box({0})"],
    "Derived[{0}]": ["Derived([{0}])"],
    "Frozen[{0}]": ["Frozen({0})"],
    "Checked[{0}]": ["Checked({0})"],
    "Pair[{0}]": ["Pair({0})"],
    "Row[{0}]": ["{{'item': {0}}}", "{{'note': 'n', 'item': {0}}}"],
}
KEYED = {"set[{0}]": ["{{{0}, {1}}}"], "dict[{0}, int]": ["{{{0}: 1, {1}: 2}}"], "Counter[{0}]": ["Counter([{0}])"]}

scalars = st.sampled_from([Typed(hint, st.sampled_from(values)) for hint, values in SCALARS.items()])


def wrapped(templates, items):
    def wrap(hint, item):
        values = st.builds(str.format, st.sampled_from(templates[hint]), item.values, item.values)
        return Typed(hint.format(item.hint), values)

    return st.builds(wrap, st.sampled_from(list(templates)), items)


def untyped(typed):
    return typed._replace(hint="Any")


leaves = scalars | wrapped(KEYED, scalars | scalars.map(untyped)) | st.just(Typed("Box", st.just("Box(Decimal(1))")))
typed_values = st.recursive(leaves, lambda inner: wrapped(WRAPPERS, inner) | inner.map(untyped), max_leaves=3)


@st.composite
def classes(draw):
    """Return a class's source. Its commands store values, of the right type or not, and share them."""
    typed = draw(typed_values.filter(lambda each: each.hint.count("[") < 6))
    values = st.one_of(*[typed.values] * 7, typed_values.flatmap(lambda other: other.values))
    values = values.filter(lambda source: source.count("range") < 2)
    statement = st.one_of(
        st.builds("self.{}.append({})".format, st.sampled_from(["first", "second"]), values),
        st.sampled_from(["self.second += self.first[-1:]", "self.first += self.first[:1]", "self.second.clear()"]),
    )
    statements = [f"self.first.append({draw(values)})", *draw(st.lists(statement, max_size=3))]
    is_generic = draw(st.booleans())
    hint = "V" if is_generic else typed.hint
    lines = [
        "@dataclass",
        f"class Base{'[V]' * is_generic}(Replicated):",
        *(f"    {name}: list[{hint}] = field(default_factory=list)" for name in ("first", "second")),
        *(
            f"    @command\n    def step_{number}(self) -> str:\n        {each}\n        return outline(self)"
            for number, each in enumerate(statements)
        ),
        f"class State(Base{f'[{typed.hint}]' * is_generic}): pass",
    ]
    return "\n".join(lines), len(statements)


def outline(state, *, has_float_hint):
    """Describe what a command could observe: values, types, order, and which mutable objects are the same."""
    numbers = {}

    def visit(value):
        kind = type(value)
        if is_dataclass(value):
            inner = [visit(getattr(value, each.name)) for each in fields(value)]
        elif hasattr(value, "items"):
            inner = [(visit(key), visit(item)) for key, item in value.items()]
        elif isinstance(value, set | frozenset):
            inner = sorted(map(repr, value))
        elif hasattr(value, "__iter__") and kind not in (str, bytes):
            inner = list(map(visit, value))
        elif kind is int and has_float_hint:  # the one conversion that a snapshot may make
            return repr(float(value))
        else:
            return value.isoformat() if kind is datetime else repr(value)
        is_mutable = kind.__hash__ is None
        return kind.__name__, numbers.setdefault(id(value), len(numbers)) if is_mutable else None, inner

    return repr(visit(state))


@seed(143)
@settings(max_examples=scaled(400), deadline=None, database=None, suppress_health_check=list(HealthCheck))
@given(classes(), st.booleans())
def test_a_restart_changes_nothing_unless_the_class_is_refused(generated, future):
    source, steps = generated
    module = load(DEFINITIONS + source, future)
    module.outline = describe = partial(outline, has_float_hint="[float" in source or " float]" in source)
    steady, restarted = module.State().__machine__(), module.State().__machine__()
    for number in range(steps):
        request = Call(getattr(module.State, f"step_{number}")).request
        assert restarted.apply(1, request) == steady.apply(1, request)
        try:
            snapshot = saved(restarted.state)
        except ValueError as error:
            assert "State.first" in str(error) or "State.second" in str(error)  # noqa: PT017
            assert not steady.fits_hints()
            event("refused")
            return
        restarted = restored(module.State(), snapshot).__machine__()
        assert describe(restarted.state) == describe(steady.state)
    event("restored")
