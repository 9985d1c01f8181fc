"""Sends a declared exception to the caller. Only the declared classes and their subclasses are ever instantiated."""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import fields, is_dataclass
from functools import lru_cache
from typing import Any

from raftsim.machine.differences import type_difference
from raftsim.machine.plain_class import Loss
from raftsim.machine.user_errors import USER_ERRORS
from raftsim.replicated.hints import Hints
from raftsim.replicated.packing import pack, unpack
from raftsim.replicated.values import SCALARS, codec_of, to_plain


def pack_rejection(error: Exception) -> bytes:
    """Encode an exception's class names, arguments, and attributes. A value that can't be stored becomes None."""
    names = [kind.__name__ for kind in type(error).__mro__ if issubclass(kind, Exception)]
    attributes = {name: _storable(value) for name, value in _attributes(error).items()}
    return pack((names, [_storable(argument) for argument in error.args], attributes))


def unpack_rejection(data: bytes, declared: tuple[type[Exception], ...]) -> Exception:
    """Rebuild an exception. If the caller's version of the method doesn't declare it, return a RuntimeError."""
    names, arguments, attributes = unpack(data)
    # A module that's imported twice, or an unrelated one, can have a subclass with a declared class's name.
    known = {kind.__name__: kind for base in declared for kind in _subclasses(base)}
    known |= {kind.__name__: kind for kind in declared}
    kind = next((known[name] for name in names if name in known), None)
    if kind is None:
        return RuntimeError(f"the call was rejected with {show_rejection(data)}")
    if isinstance(typed := _typed(kind, "args", arguments), tuple):
        arguments = typed
    error = kind.__new__(kind, *arguments)  # A custom `__init__` may take other parameters than `args`.
    object.__setattr__(error, "args", tuple(arguments))
    slots = _slots(kind)
    for name, value in attributes.items():
        if name in slots:
            object.__setattr__(error, name, _typed(kind, name, value))
        else:
            vars(error)[name] = _typed(kind, name, value)
    return error


def show_rejection(data: bytes) -> str:
    names, arguments, _ = unpack(data)
    return f"{names[0]}({', '.join(map(repr, arguments))})"


def lost_in_transit(error: Exception) -> Loss | None:
    """Describe the first value that a caller wouldn't get back as it was, if there is one."""
    kind: Any = type(error)
    attributes = _attributes(error)
    if SCALARS.issuperset(map(type, (*error.args, *attributes.values()))) and not _has_hints(kind):
        return None  # This is the usual case, and tests check every call.
    received = unpack_rejection(pack_rejection(error), (kind,))
    for name, value in attributes.items():
        if not _survives(value, copy := _attributes(received)[name], is_annotated=_hint(kind, name) is not Any):
            return Loss(_advice(kind, name, value, copy), is_harmless=False)
    is_annotated = _hint(kind, "args") is not Any
    for value, copy in zip(error.args, received.args, strict=True):
        # Python also puts the constructor's parameters in `args`, but a caller reads them from the attributes.
        is_duplicate = any(value is attribute for attribute in attributes.values())
        if not (is_duplicate or _survives(value, copy, is_annotated=is_annotated)):
            return Loss(_advice(kind, "args", error.args, received.args), is_harmless=not is_annotated)
    return None


def _survives(value: object, copy: object, *, is_annotated: bool) -> bool:
    if isinstance(value, Exception):
        return True  # No type hint could keep it, so it's sent as its message.
    try:
        if is_annotated and value == copy:  # 0 may arrive as 0.0.
            return True
        if type_difference("", copy, value):
            return False
        # NaN, or a dataclass without `__eq__`, isn't even equal to an exact copy.
        is_same = pack(to_plain(value)) == pack(to_plain(copy)) if is_annotated else repr(value) == repr(copy)
        return is_same or value == copy
    except USER_ERRORS:
        return False


def _advice(kind: type[Exception], name: str, value: object, copy: object) -> str:
    loss = f"the caller would get {kind.__name__}.{name} as {copy!r:.100} instead of {value!r:.100}"
    if not all(map(_is_storable, value if name == "args" and isinstance(value, tuple) else [value])):
        return f"{loss}. That value can't be sent, so use a string, a dataclass, or another supported type"
    annotation = f"`{name}: {_hint_text(value)}`"
    if kind.__module__ == "builtins":
        return f"{loss}. Pass only strings and numbers, or raise your own subclass with the annotation {annotation}"
    hints = Hints(kind)
    try:
        is_annotated = name in hints and hints.resolved(name) is not None
    except TypeError as error:
        return f"{loss}. The class's annotations can't be resolved: {error}"
    fix = "Change the annotation to" if is_annotated else "Add the annotation"
    alternative = ", or pass only strings and numbers" if name == "args" else ""
    return f"{loss}. {fix} {annotation} in the body of the class {kind.__name__}{alternative}"


def _hint_text(value: object) -> str:
    name = type(value).__name__
    if value is None:
        return "None"
    if type(value) is tuple and value:
        return f"tuple[{', '.join(map(_hint_text, value))}]"
    if isinstance(value, dict) and value:
        return f"dict[{_union_text(value)}, {_union_text(value.values())}]"
    if name in ("list", "set", "frozenset", "deque") and value:
        return f"{name}[{_union_text(value)}]"
    return name


def _union_text(values: Any) -> str:
    return " | ".join(sorted(set(map(_hint_text, values))))


def _attributes(error: Exception) -> dict[str, Any]:
    slots = {name: getattr(error, name) for name in _slots(type(error)) if hasattr(error, name)}
    return {**getattr(error, "__dict__", {}), **slots}  # A compiled exception has no `__dict__`.


def _slots(kind: type) -> list[str]:
    """Return the fields of an exception that's a dataclass with `slots=True`."""
    return [field.name for field in fields(kind)] if is_dataclass(kind) and "__slots__" in vars(kind) else []


@lru_cache(maxsize=1024)
def _has_hints(kind: Any) -> bool:
    return any(Hints(kind))


@lru_cache(maxsize=1024)
def _hint(kind: Any, name: str) -> Any:
    """A rejection must reach its caller even if a hint is wrong. `lost_in_transit` reports the consequence."""
    with suppress(KeyError, TypeError):
        return Hints(kind).resolved(name)
    return Any


def _typed(kind: Any, name: str, plain: Any) -> Any:
    with suppress(TypeError, ValueError):
        return codec_of(_hint(kind, name)).from_plain(plain)
    return plain


def _storable(value: object) -> Any:
    try:
        return unpack(pack(str(value) if isinstance(value, Exception) else to_plain(value)))
    except USER_ERRORS:
        return None


def _is_storable(value: object) -> bool:
    return value is None or _storable(value) is not None


def _subclasses(base: type[Exception]) -> Iterator[type[Exception]]:
    for subclass in base.__subclasses__():
        yield subclass
        yield from _subclasses(subclass)
