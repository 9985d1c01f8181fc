"""Tells a generic class's methods apart by subclass, because `Prices.put` and `Store.put` have different hints."""

from collections.abc import Callable
from dataclasses import replace
from functools import lru_cache, update_wrapper
from types import FunctionType
from typing import Any, Generic

from raftsim.replicated.markers import ATTRIBUTE, marker_of


class GenericMethod:
    """Behaves like the function, except that looking it up on a class returns a copy whose marker names that class."""

    def __init__(self, function: FunctionType) -> None:
        self.__wrapped__ = function
        self.__isabstractmethod__ = getattr(function, "__isabstractmethod__", False)

    def __get__(self, instance: object, owner: type) -> Callable[..., Any]:
        return _copy_for(self.__wrapped__, owner) if instance is None else self.__wrapped__.__get__(instance, owner)


def track_generic_methods(cls: type) -> None:
    """Wrap the commands and queries of each generic class in the MRO, including a mixin's."""
    for base in cls.__mro__:
        for name, value in list(vars(base).items()) if issubclass(base, Generic) else ():
            if marker_of(value) is not None:
                setattr(base, name, GenericMethod(value))


@lru_cache(maxsize=1024)
def _copy_for(function: FunctionType, owner: type) -> FunctionType:
    code, names, closure = function.__code__, function.__globals__, function.__closure__
    copy = FunctionType(code, names, None, function.__defaults__, closure, function.__kwdefaults__)
    update_wrapper(copy, function)
    copy.__module__, copy.__qualname__ = owner.__module__, f"{owner.__qualname__}.{function.__name__}"  # for pickle
    setattr(copy, ATTRIBUTE, replace(getattr(function, ATTRIBUTE), cls=owner))
    return copy
