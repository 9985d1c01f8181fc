"""Checks a replicated class, and finds its commands and queries."""

import inspect
from collections.abc import MutableMapping, MutableSequence, MutableSet
from dataclasses import fields, is_dataclass
from functools import lru_cache

from raftsim.replicated.hints import Hints, field_hints_of
from raftsim.replicated.inherited import GenericMethod
from raftsim.replicated.markers import marker_of
from raftsim.replicated.methods import Method, method_of
from raftsim.replicated.values import codec_of


@lru_cache(maxsize=64)
def methods_of(cls: type) -> dict[str, Method]:
    """Return the commands and queries by name. Raises TypeError if the class can't be replicated."""
    _check_fields(cls)
    functions = {}
    for base in reversed(cls.__mro__):
        for name, value in vars(base).items():
            if isinstance(value, GenericMethod):
                functions[name] = value.__get__(None, cls)
            elif marker_of(value) is not None:
                functions[name] = value
            elif name in functions:
                raise TypeError(f"{base.__name__}.{name} overrides a command or query, so it needs the same decorator")
    methods = {name: method_of(function) for name, function in functions.items()}
    if not any(method.is_command for method in methods.values()):
        raise TypeError(f"{cls.__name__} has no @command method")
    return methods


def _check_fields(cls: type) -> None:
    if not is_dataclass(cls):
        raise TypeError(f"{cls.__name__} needs the @dataclass decorator")
    hints = Hints(cls)
    names = {field.name for field in fields(cls)}
    # As a field, the version would be restored from old data, which would then be upgraded again.
    if "state_version" in names or type(getattr(cls, "state_version", None)) is not int:
        raise TypeError(
            f"{cls.__name__}.state_version must be an integer without a type hint, so that it isn't a field"
        )
    for name, hint in field_hints_of(cls).items():
        try:
            codec_of(hint)
        except TypeError as error:
            raise TypeError(f"{cls.__name__}.{name}: {error}") from None
    for name in hints:
        if name not in names and name != "_" and not hints.is_class_variable(name):
            raise TypeError(f"{cls.__name__}.{name} isn't a field, so snapshots would lose it. Is @dataclass missing?")
    for name, value in inspect.getmembers_static(cls):
        is_constant = name in hints or name.isupper() or name.startswith("__")
        if isinstance(value, MutableMapping | MutableSequence | MutableSet) and not is_constant:
            raise TypeError(
                f"{cls.__name__}.{name} has no type hint, so it's shared by all instances and isn't replicated. "
                "Make it a field, or mark a constant as ClassVar"
            )
    codec_of(cls)  # Every snapshot needs this.
