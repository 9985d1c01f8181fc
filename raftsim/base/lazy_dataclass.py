"""A `dataclass` decorator that generates each method when it's first used.

The standard decorator compiles up to six methods per class on import, which takes about a millisecond. A simulation
imports more than 200 dataclasses and calls few of those methods, so they would be the largest cost of a short run.

The classes are ordinary dataclasses, so `field`, `fields`, `replace`, and `asdict` work as usual. `InitVar` isn't
supported.
"""

from __future__ import annotations

import dataclasses
import sys
from collections.abc import Callable, Iterable
from dataclasses import MISSING, Field, FrozenInstanceError, field, fields
from reprlib import recursive_repr
from typing import Any, Final, TypeVar, dataclass_transform, overload

T = TypeVar("T")
Method = Callable[..., Any]


class _FromFactory:
    """The default of a parameter whose field has a `default_factory`."""

    def __repr__(self) -> str:
        return "<factory>"


_FROM_FACTORY: Final = _FromFactory()


@overload
def dataclass(cls: type[T], /) -> type[T]: ...
@overload
def dataclass(
    *, frozen: bool = False, slots: bool = False, kw_only: bool = False, eq: bool = True
) -> Callable[[type[T]], type[T]]: ...
@dataclass_transform(field_specifiers=(field,))
def dataclass(
    cls: Any = None, /, *, frozen: bool = False, slots: bool = False, kw_only: bool = False, eq: bool = True
) -> Any:
    """Like `dataclasses.dataclass`, but defer generating the methods."""

    def decorate(cls: Any) -> Any:
        cls.__doc__ = cls.__doc__ or cls.__name__  # Otherwise, a docstring is generated from the class's signature.
        # The standard decorator requires a subclass to be frozen like its base, so let it freeze those few classes.
        frozen_subclass = frozen and dataclasses.is_dataclass(cls)
        cls = dataclasses.dataclass(
            cls, init=False, repr=False, eq=False, frozen=frozen_subclass, slots=slots, kw_only=kw_only
        )
        _add_methods(cls, frozen=frozen, eq=eq)
        if frozen and not frozen_subclass:
            _freeze(cls)
        return cls

    return decorate if cls is None else decorate(cls)


class _DeferredMethod:
    """A descriptor that replaces itself with the method that `generate` returns for the class."""

    def __init__(self, cls: type, name: str, generate: Callable[[Any], Method]) -> None:
        self._cls = cls
        self._name = name
        self._generate = generate

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        method = self._generate(self._cls)
        method.__module__ = self._cls.__module__
        method.__qualname__ = f"{self._cls.__qualname__}.{self._name}"
        setattr(self._cls, self._name, method)
        return method.__get__(instance, owner)


def _add_methods(cls: Any, *, frozen: bool, eq: bool) -> None:
    """Add the deferred methods that the class doesn't define itself."""
    generators = {"__init__": _generate_init, "__repr__": _generate_repr}
    if eq:
        generators["__eq__"] = _generate_eq
    for name, generate in generators.items():
        if name not in vars(cls):
            setattr(cls, name, _DeferredMethod(cls, name, generate))
    if eq and vars(cls).get("__hash__") is None:
        cls.__hash__ = _DeferredMethod(cls, "__hash__", _generate_hash) if frozen else None


def _freeze(cls: Any) -> None:
    """Reject changes to the fields of the class's instances."""
    names = [item.name for item in fields(cls)]

    def set_attribute(self: Any, name: str, value: object) -> None:
        if type(self) is cls or name in names:
            raise FrozenInstanceError(f"cannot assign to field {name!r}")
        super(cls, self).__setattr__(name, value)

    def delete_attribute(self: Any, name: str) -> None:
        if type(self) is cls or name in names:
            raise FrozenInstanceError(f"cannot delete field {name!r}")
        super(cls, self).__delattr__(name)

    cls.__setattr__ = set_attribute
    cls.__delattr__ = delete_attribute
    cls.__dataclass_params__.frozen = True  # lets the standard decorator define frozen subclasses
    if "__slots__" in vars(cls):  # By default, `pickle` and `copy` restore slots by assigning to them.
        cls.__getstate__ = vars(cls).get("__getstate__", _get_state)
        cls.__setstate__ = vars(cls).get("__setstate__", _set_state)


def _get_state(self: Any) -> list[object]:
    return [getattr(self, item.name) for item in fields(self)]


def _set_state(self: Any, state: list[object]) -> None:
    for item, value in zip(fields(self), state, strict=True):
        object.__setattr__(self, item.name, value)


def _generate_init(cls: Any) -> Method:
    scope: dict[str, object] = {"_FROM_FACTORY": _FROM_FACTORY, "_assign": object.__setattr__}
    assignment = "_assign(self, {name!r}, {value})" if cls.__dataclass_params__.frozen else "self.{name} = {value}"
    body = []
    for item in fields(cls):
        if item.default is not MISSING:
            scope[f"_default_{item.name}"] = item.default
        if item.default_factory is not MISSING:
            scope[f"_factory_{item.name}"] = item.default_factory
        if value := _initial_value(item):
            body.append(assignment.format(name=item.name, value=value))
    if hasattr(cls, "__post_init__"):
        body.append("self.__post_init__()")
    parameters = [_parameter(item) for item in fields(cls) if item.init and not item.kw_only]
    if keyword_only := [_parameter(item) for item in fields(cls) if item.init and item.kw_only]:
        parameters += ["*", *keyword_only]
    init = _compile(cls, "__init__", parameters, body or ["pass"], scope)
    init.__annotations__ = {**{item.name: item.type for item in fields(cls) if item.init}, "return": None}
    return init


def _parameter(item: Field[Any]) -> str:
    if item.default_factory is not MISSING:
        return f"{item.name}=_FROM_FACTORY"
    return item.name if item.default is MISSING else f"{item.name}=_default_{item.name}"


def _initial_value(item: Field[Any]) -> str:
    """Return the expression that `__init__` assigns to a field, or "" if it leaves the field unset."""
    name = item.name
    if item.default_factory is not MISSING:
        return f"_factory_{name}() if {name} is _FROM_FACTORY else {name}" if item.init else f"_factory_{name}()"
    if item.init:
        return name
    return "" if item.default is MISSING else f"_default_{name}"


def _generate_repr(cls: Any) -> Method:
    names = [item.name for item in fields(cls) if item.repr]

    @recursive_repr()
    def __repr__(self: object) -> str:  # noqa: N807
        values = ", ".join(f"{name}={getattr(self, name)!r}" for name in names)
        return f"{type(self).__qualname__}({values})"

    return __repr__


def _generate_eq(cls: Any) -> Method:
    compared = [item for item in fields(cls) if item.compare]
    is_equal = f"{_tuple_of('self', compared)} == {_tuple_of('other', compared)}"
    body = f"return {is_equal} if other.__class__ is self.__class__ else NotImplemented"
    return _compile(cls, "__eq__", ["other"], [body], {})


def _generate_hash(cls: Any) -> Method:
    hashed = [item for item in fields(cls) if (item.compare if item.hash is None else item.hash)]
    return _compile(cls, "__hash__", [], [f"return hash({_tuple_of('self', hashed)})"], {"hash": hash})


def _tuple_of(instance: str, items: Iterable[Field[Any]]) -> str:
    return "(" + "".join(f"{instance}.{item.name}, " for item in items) + ")"


def _compile(cls: type, name: str, parameters: list[str], body: list[str], scope: dict[str, Any]) -> Method:
    """Compile a method that can use the variables in `scope`.

    Its globals are the class's module, because that's where `typing.get_type_hints` resolves its annotations.
    """
    definition = "\n  ".join([f"def {name}({', '.join(['self', *parameters])}):", *body])
    module = sys.modules.get(cls.__module__)
    defined: dict[str, Any] = {}
    exec(f"def create({', '.join(scope)}):\n {definition}\n return {name}", vars(module) if module else {}, defined)
    method: Method = defined["create"](**scope)
    return method
