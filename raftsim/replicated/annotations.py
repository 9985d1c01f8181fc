"""Evaluates the annotations of a class or a method. `hints.py` resolves the result."""

import builtins
import inspect
import sys
from annotationlib import Format, call_annotate_function, get_annotations
from collections.abc import Mapping
from types import CellType, FunctionType, ModuleType
from typing import Any, NewType, TypeAliasType, get_origin, get_type_hints


def own_annotations(owner: Any) -> dict[str, Any]:
    """Return the annotations that a class or a function declares itself, for `evaluate`."""
    annotate = getattr(owner, "__annotate__", None)
    if not isinstance(annotate, FunctionType) or "__classdict__" not in annotate.__code__.co_freevars:
        return dict(get_annotations(owner, format=Format.FORWARDREF))
    # A deferred annotation looks up its names in the finished class, where a method may be called `list`.
    cells = dict(zip(annotate.__code__.co_freevars, annotate.__closure__ or (), strict=True))
    cells["__classdict__"] = CellType(_visible(cells["__classdict__"].cell_contents, annotate.__globals__))
    copy = FunctionType(annotate.__code__, annotate.__globals__, closure=tuple(cells.values()))
    return dict(call_annotate_function(copy, Format.FORWARDREF))


def evaluate(annotation: Any, owner: Any, cls: type | None) -> Any:
    """Replace the strings and forward references in an annotation of `owner`, which is `cls` or one of its methods."""
    if isinstance(owner, type):
        module = getattr(sys.modules.get(owner.__module__), "__dict__", {})
    else:
        module = inspect.unwrap(owner).__globals__
    names = {} if cls is None else {cls.__name__: cls} | _visible(vars(cls), module)
    for scope in (cls, owner):
        names |= {parameter.__name__: parameter for parameter in getattr(scope, "__type_params__", ())}
    # Unlike a function, a class may have `ClassVar` and `Final`. It gets no other name from this one.
    holder = type("", (), {"__annotations__": {"hint": annotation}})
    return get_type_hints(holder, module, names, include_extras=True)["hint"]


def _visible(attributes: Mapping[str, Any], module: Mapping[str, Any]) -> dict[str, Any]:
    """Return a class's attributes, without the methods and defaults that hide a type of the same name."""
    return {
        name: value
        for name, value in attributes.items()
        if _is_type(value) or not (hasattr(value, "__get__") or _is_type(module.get(name, vars(builtins).get(name))))
    }


def _is_type(value: object) -> bool:
    return isinstance(value, type | ModuleType | TypeAliasType | NewType) or get_origin(value) is not None
