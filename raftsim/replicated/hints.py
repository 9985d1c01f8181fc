"""Resolves type hints. Other modules only see hints without strings, aliases, or type variables."""

import builtins
from collections import Counter, deque
from collections.abc import Callable, Iterator, Mapping
from dataclasses import fields, is_dataclass
from functools import lru_cache
from types import NoneType
from typing import (
    Annotated,
    Any,
    ClassVar,
    Final,
    ForwardRef,
    Literal,
    Never,
    NewType,
    NoDefault,
    TypeVar,
    Union,
    get_args,
    get_origin,
)

from raftsim.machine.user_errors import USER_ERRORS
from raftsim.replicated.annotations import evaluate, own_annotations

FROZEN_DICT: Final[Any] = getattr(builtins, "frozendict", dict)  # Pyodide's Python doesn't have it.
DICTS: Final[tuple[type[dict[Any, Any]], ...]] = (dict, FROZEN_DICT)  # Neither is a subclass of the other.
# These only say how a TypedDict's key is used. They're matched by name, because typing_extensions has its own.
_KEY_QUALIFIERS: Final = ("Required", "NotRequired", "ReadOnly")
MAX_ALIAS_DEPTH: Final = 32

_Variables = Mapping[Any, Any]


class StandIn(type):
    """Takes the place of the hint `target`. msgspec passes its values to a hook, and accepts any result."""

    target: Any

    def __instancecheck__(cls, instance: object) -> bool:
        return True

    def __repr__(cls) -> str:
        return cls.__name__


class Recursion(StandIn):
    """Stands for a recursive alias inside its own definition."""


class Hints:
    """The hints of a class's attributes, or of its `method`. `cls` may have type arguments, as in `Box[int]`.

    Set `ignores_arguments` to resolve every type variable to `Any`.
    """

    def __init__(self, cls: Any, method: Callable[..., Any] | None = None, *, ignores_arguments: bool = False) -> None:
        self.is_conventional = True  # False once a hint has needed more than msgspec does (see twins.py)
        self._ignores_arguments = ignores_arguments
        self._annotations: dict[str, tuple[Any, Any, type | None, _Variables]] = {}
        bases: dict[type | None, _Variables] = {}
        for base, variables in () if cls is None else _bases_of(cls, {}, None):
            self.is_conventional &= bool(bases.get(base, variables)) == bool(variables)
            bases[base] = bases.get(base) or variables  # Perhaps only one path through a diamond has arguments.
        if method is None:
            origin = get_origin(cls) or cls
            # A TypedDict repeats the annotations of its bases, which aren't in its MRO.
            owners = [(base, base) for base in (bases if _is_typed_dict(origin) else reversed(origin.__mro__))]
        else:
            owners = [(method, next((base for base in bases if base and _defines(base, method)), None))]
        for owner, scope in owners:
            for name, annotation in own_annotations(owner).items():
                self._annotations[name] = annotation, owner, scope, bases.get(scope, {})

    def __iter__(self) -> Iterator[str]:
        return iter(self._annotations)

    def is_class_variable(self, name: str) -> bool:
        """This doesn't evaluate the hint, because a constant's type may only be imported for type checkers."""
        annotation = self._annotations[name][0]
        text = getattr(annotation, "__forward_arg__", annotation)
        if isinstance(text, str):
            return text.partition("[")[0].rpartition(".")[2] == "ClassVar"
        return (get_origin(annotation) or annotation) is ClassVar

    def declared(self, name: str) -> Any:
        """Return a hint as it's written, but without strings. Raises TypeError."""
        annotation, owner, scope, _ = self._annotations[name]
        try:
            return evaluate(annotation, owner, scope)
        except NameError as error:
            raise TypeError(f"{error}. Import or define it at the top level of the module, at run time") from None
        except USER_ERRORS as error:
            raise TypeError(f"the type hint can't be evaluated: {error}") from None

    def resolved(self, name: str) -> Any:
        """Raises TypeError."""
        try:
            return self._resolve(self.declared(name), self._annotations[name][3], {})
        except TypeError:
            raise
        except USER_ERRORS as error:  # An alias, a bound, and a default are only evaluated when they're used.
            raise TypeError(f"the type hint can't be evaluated: {error}") from None

    def _resolve(self, hint: Any, variables: _Variables, enclosing: Mapping[Any, Recursion]) -> Any:
        origin = get_origin(hint)
        if isinstance(hint, _Argument):
            argument = hint.hint if hint.owner is None else evaluate(hint.hint, hint.owner, hint.owner)
            self.is_conventional &= repr(argument) == repr(hint.hint)
            return self._resolve(argument, hint.variables, enclosing)
        if isinstance(hint, TypeVar):
            return self._resolve(self._value_of(hint, variables), variables, enclosing)
        if isinstance(hint, str | ForwardRef):
            name = getattr(hint, "__forward_arg__", hint)
            raise TypeError(f"the quoted name {name!r} can't be resolved. Use a `type` statement without quotes")
        if type(origin or hint).__name__ == "TypeAliasType":
            arguments = tuple(self._resolve(each, variables, enclosing) for each in get_args(hint))
            return self._expand(origin or hint, arguments, enclosing)
        if isinstance(hint, NewType):
            supertype = self._resolve(hint.__supertype__, {}, enclosing)
            return hint if supertype is hint.__supertype__ else supertype
        if origin is Final or getattr(origin, "_name", None) in _KEY_QUALIFIERS:
            return self._resolve(get_args(hint)[0], variables, enclosing)
        return NoneType if hint is None else map_arguments(hint, lambda each: self._resolve(each, variables, enclosing))

    def _value_of(self, variable: TypeVar, variables: _Variables) -> Any:
        if self._ignores_arguments:
            return Any
        if variable in variables:
            return variables[variable]
        if variable.__default__ is not NoDefault:
            self.is_conventional = False
            return variable.__default__
        if variable.__bound__ is None:
            raise TypeError(
                f"the type variable {variable.__name__} has no value. Replace it with a type or `Any`, or give its "
                "class or alias an argument, as in `class Prices(Store[Decimal])`, and call `Prices.put`"
            )
        return variable.__bound__

    def _expand(self, alias: Any, arguments: tuple[Any, ...], enclosing: Mapping[Any, Recursion]) -> Any:
        key = alias, repr(arguments)  # Metadata needn't be hashable.
        if key in enclosing:
            self.is_conventional = False
            return enclosing[key]
        if len(enclosing) >= MAX_ALIAS_DEPTH:
            raise TypeError(f"the alias {alias.__name__} expands without end")
        recursion = Recursion(alias.__name__, (), {})
        variables = dict(zip(alias.__type_params__, arguments, strict=False))
        recursion.target = self._resolve(alias.__value__, variables, {**enclosing, key: recursion})
        if recursion in (recursion.target, *(get_args(recursion.target) if is_union(recursion.target) else ())):
            raise TypeError(f"the alias {alias.__name__} refers to itself outside a collection")
        return recursion.target


class _Argument:
    """A type argument of a base class, with the subclass that passes it, and that subclass's variables."""

    def __init__(self, hint: Any, owner: type | None, variables: _Variables) -> None:
        self.owner = owner
        self.hint = hint
        self.variables = variables


def _bases_of(hint: Any, outer: _Variables, subclass: type | None) -> Iterator[tuple[type, _Variables]]:
    """Yield a class and its bases, with the values of their type variables."""
    cls = get_origin(hint) or hint
    if not isinstance(cls, type):
        return
    variables: dict[Any, Any] = {}
    for parameter, argument in zip(getattr(cls, "__parameters__", ()), get_args(hint), strict=False):
        # Python fills in a default, which may refer to an earlier parameter.
        is_default = argument is getattr(parameter, "__default__", NoDefault)
        variables[parameter] = _Argument(argument, subclass, {**outer, **variables} if is_default else outer)
    yield cls, variables
    for base in vars(cls).get("__orig_bases__", cls.__bases__):
        yield from _bases_of(base, variables, cls)


def _defines(cls: type, method: Callable[..., Any]) -> bool:
    attribute = vars(cls).get(method.__name__)
    return method in (attribute, getattr(attribute, "__wrapped__", None))


def _is_typed_dict(cls: type) -> bool:
    return issubclass(cls, dict) and hasattr(cls, "__total__")


def has_extra_items(hint: Any) -> bool:
    """Return whether a TypedDict or one of its bases gives a type to the keys that it doesn't list."""
    cls = get_origin(hint) or hint
    if getattr(cls, "__closed__", False):
        return False
    extra_items = getattr(cls, "__extra_items__", Never)
    if repr(extra_items).endswith("NoExtraItems"):  # Pyodide's Python only has this name in typing_extensions.
        return any(map(has_extra_items, getattr(cls, "__orig_bases__", ())))
    return extra_items is not Never


def field_names(hint: Any) -> tuple[str, ...] | None:
    """Return the fields of a dataclass, a named tuple, or a TypedDict, and None for any other hint."""
    cls = get_origin(hint) or hint
    if not isinstance(cls, type):
        return None
    if is_dataclass(cls):
        return tuple(field.name for field in fields(cls))
    if _is_typed_dict(cls):
        return tuple(own_annotations(cls))
    return getattr(cls, "_fields", None) if issubclass(cls, tuple) else None


@lru_cache(maxsize=1024)
def field_hints_of(record: Any) -> dict[str, Any]:
    """Return the hints of a record's fields. Raises TypeError, which names the field."""
    hints, resolved = Hints(record), {}
    for name in field_names(record) or ():
        try:
            resolved[name] = hints.resolved(name) if name in hints else Any  # `namedtuple` has no hints.
        except TypeError as error:
            raise TypeError(f"{(get_origin(record) or record).__name__}.{name}: {error}") from None
    return resolved


def is_union(hint: Any) -> bool:
    return get_origin(hint) is Union


def inner_hints(hint: Any) -> tuple[Any, ...]:
    """Return the arguments of a hint that are types."""
    origin = get_origin(hint)
    return () if origin is Literal else (hint.__origin__,) if origin is Annotated else get_args(hint)


def map_arguments(hint: Any, change: Callable[[Any], Any]) -> Any:
    """Return a hint with `change` applied to each of its `inner_hints`."""
    old, origin = inner_hints(hint), get_origin(hint)
    new = tuple(map(change, old))
    if all(before is after for before, after in zip(old, new, strict=True)):
        return hint
    return Annotated[(*new, *hint.__metadata__)] if origin is Annotated else origin[new]


def builtin_equivalent(hint: Any) -> Any:
    """Return the hint that a `deque` or `Counter` is stored as. Return any other hint unchanged."""
    kind, arguments = get_origin(hint) or hint, get_args(hint) or (Any,)
    if kind is deque:
        return list.__class_getitem__(arguments)
    return dict.__class_getitem__((*arguments, int)) if kind is Counter else hint


def unaliased(hint: Any) -> Any:
    """Return the hint behind a `NewType` or a `Recursion`."""
    if isinstance(hint, NewType):
        return unaliased(hint.__supertype__)
    return unaliased(hint.target) if isinstance(hint, Recursion) else hint
