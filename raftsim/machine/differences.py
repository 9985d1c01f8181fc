"""Describes how two copies of a custom state machine differ."""

import json
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import fields, is_dataclass
from functools import partial
from typing import Any, Final

import msgpack

from raftsim.machine.base import Machine
from raftsim.machine.plain_class import Adapter, adapter_in, without_sessions
from raftsim.machine.user_errors import USER_ERRORS

_SHOWN_CHARS: Final = 120
_CONTEXT_BYTES: Final = 30


def state_of(machine: Machine) -> bytes:
    """Return the snapshot of the user's part of a state machine."""
    return b"".join(without_sessions(machine).snapshot())


def state_difference(machine: Machine, actual: bytes, expected: bytes) -> str:
    """Describe the first difference between two results of `state_of`, as "X is A instead of B"."""
    adapter = adapter_in(machine)
    decoders: list[Callable[[bytes], Any]] = [json.loads, partial(msgpack.unpackb, strict_map_key=False)]
    for decode in decoders if adapter is None else [adapter.read_snapshot]:
        with suppress(ValueError, TypeError, RecursionError):
            if difference := value_difference("state" if adapter is None else "", decode(actual), decode(expected)):
                return difference
    shared = min(len(actual), len(expected))
    offset = next((offset for offset in range(shared) if actual[offset] != expected[offset]), shared)
    excerpt = slice(max(0, offset - _CONTEXT_BYTES), offset + _CONTEXT_BYTES)
    return f"the snapshot near byte {offset} is {actual[excerpt]!r} instead of {expected[excerpt]!r}"


def fingerprint_or_none(adapter: Adapter | None) -> bytes | None:
    """Return the fingerprint, unless the state can't be encoded. A server reports that when it needs a snapshot."""
    try:
        return None if adapter is None else adapter.fingerprint()
    except USER_ERRORS:
        return None


def fingerprint_difference(adapter: Adapter | None, actual: bytes | None, expected: bytes | None) -> str:
    """Like `state_difference`, but return "" if the states are equal or one of them can't be saved."""
    if adapter is None or actual is None or expected is None or actual == expected:
        return ""
    try:
        return value_difference("", adapter.read_fingerprint(actual), adapter.read_fingerprint(expected))
    except USER_ERRORS:
        return ""


def type_difference(path: str, restored: Any, original: Any) -> str:
    """Describe the first value that a snapshot converted to another type, or return ""."""
    if type(restored) is not type(original):
        return f"{path} has the type {type(original).__name__}, but it's restored as {type(restored).__name__}"
    if is_dataclass(original):
        names = [field.name for field in fields(original)]
        parts = [(f"{path}.{name}", getattr(restored, name), getattr(original, name)) for name in names]
    elif isinstance(original, dict):
        parts = [(f"{path}[{_shortened(key)}]", restored.get(key, item), item) for key, item in original.items()]
    elif isinstance(original, list | tuple | deque):
        parts = [(f"{path}[{index}]", *pair) for index, pair in enumerate(zip(restored, original, strict=False))]
    else:
        return ""
    return next(filter(None, (type_difference(*part) for part in parts)), "")


def result_text(machine: Machine, result: object) -> str:
    adapter = adapter_in(machine)
    return repr(result) if adapter is None else adapter.show_result(result)


def value_difference(path: str, actual: Any, expected: Any) -> str:
    """Describe the first difference between two nested values, or return ""."""
    if repr(actual) == repr(expected):  # Unlike `==`, this notices the order of keys, and treats NaN as equal.
        return ""
    if isinstance(actual, list) and isinstance(expected, list):
        actual, expected = dict(enumerate(actual)), dict(enumerate(expected))
    if not (isinstance(actual, dict) and isinstance(expected, dict)):
        return f"{path} is {_shortened(actual)} instead of {_shortened(expected)}"
    for key in expected | actual:
        inner = f"{path}[{_shortened(key)}]" if path else key
        if key not in actual or key not in expected:
            has, should_have = (_shortened(side[key]) if key in side else "missing" for side in (actual, expected))
            return f"{inner} is {has} instead of {should_have}"
        if difference := value_difference(inner, actual[key], expected[key]):
            return difference
    return f"the order of {path} is {_shortened(list(actual))} instead of {_shortened(list(expected))}"


def _shortened(value: object) -> str:
    text = repr(value)
    return text if len(text) <= _SHOWN_CHARS else f"{text[:_SHOWN_CHARS]}…"
