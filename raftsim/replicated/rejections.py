"""Sends a declared exception to the caller. Only the declared classes and their subclasses are ever instantiated."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from raftsim.machine.user_errors import USER_ERRORS
from raftsim.replicated.hints import hints_of
from raftsim.replicated.values import codec_of, pack, to_plain, unpack


def pack_rejection(error: Exception) -> bytes:
    """Encode an exception's class names, arguments, and attributes. A value that can't be stored becomes None."""
    names = [kind.__name__ for kind in type(error).__mro__ if issubclass(kind, Exception)]
    attributes = {name: _storable(value) for name, value in getattr(error, "__dict__", {}).items()}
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
    error = kind.__new__(kind, *arguments)  # A custom `__init__` may take other parameters than `args`.
    object.__setattr__(error, "args", tuple(arguments))
    for name, value in attributes.items():
        with suppress(TypeError, ValueError):
            value = codec_of(hints_of(kind).get(name, Any)).from_plain(value)
        vars(error)[name] = value
    return error


def show_rejection(data: bytes) -> str:
    names, arguments, _ = unpack(data)
    return f"{names[0]}({', '.join(map(repr, arguments))})"


def _storable(value: object) -> Any:
    try:
        return unpack(pack(str(value) if isinstance(value, Exception) else to_plain(value)))
    except USER_ERRORS:
        return None


def _subclasses(base: type[Exception]) -> Iterator[type[Exception]]:
    for subclass in base.__subclasses__():
        yield subclass
        yield from _subclasses(subclass)
