"""Records which branches of the user's code a call takes, and finds the constants in that code."""

import inspect
import sys
from collections.abc import Callable, Iterator
from datetime import date, timedelta
from decimal import Decimal
from functools import lru_cache
from types import CodeType, FrameType
from typing import Any, Final, NamedTuple

from raftsim.machine.user_errors import USER_ERRORS, is_users_module
from raftsim.replicated.hints import FROZEN_DICT

_MAX_LINES: Final = 2000  # Tracing would slow down a long loop.
_CONSTANT_TYPES: Final = (int, float, str, Decimal, date, timedelta)
_MAX_CONSTANT_CHARS: Final = 20

Path = frozenset[tuple[CodeType, int, int]]  # the steps from one line or instruction to another


class Traced(NamedTuple):
    """`value` is the result or the exception."""

    path: Path
    value: Any


def traced(function: Callable[[], Any], *, by_instruction: bool) -> Traced:
    """Call a function. `by_instruction` is slower, but shows how far it got in a condition such as `a and b and c`."""
    steps: set[tuple[CodeType, int, int]] = set()
    lines = previous = 0

    def on_call(frame: FrameType, _event: str, _argument: object) -> Any:
        if not _is_users(frame.f_globals.get("__name__", "")):
            return None
        frame.f_trace_opcodes = by_instruction
        return on_line

    def on_line(frame: FrameType, _event: str, _argument: object) -> Any:
        nonlocal lines, previous
        line = -frame.f_lasti if by_instruction else frame.f_lineno
        steps.add((frame.f_code, previous, line))
        lines, previous = lines + 1, line
        if lines >= _MAX_LINES:
            sys.settrace(None)
        return on_line

    outer = sys.gettrace()  # a debugger, or a coverage tool
    sys.settrace(on_call)
    try:
        value = function()
    except USER_ERRORS as error:
        value = error
    finally:
        sys.settrace(outer)
    return Traced(frozenset(steps), value)


_is_users: Final = lru_cache(maxsize=1024)(is_users_module)


def constants_in(cls: type) -> list[Any]:
    """Return the numbers, times, and words that a class's methods contain or refer to."""
    found: list[Any] = []
    for _, function in inspect.getmembers_static(cls, inspect.isfunction):
        if not function.__name__.startswith("__") and _is_users(function.__module__):
            function = inspect.unwrap(function)
            for code in _with_nested(function.__code__):
                named = [getattr(cls, name, function.__globals__.get(name)) for name in code.co_names]
                found += [constant for value in (*code.co_consts, *named) for constant in _constants(value)]
    return sorted({repr(constant): constant for constant in found}.values(), key=repr)


def _with_nested(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _with_nested(constant)


def _constants(value: Any) -> Iterator[Any]:
    for item in value if isinstance(value, tuple | list | set | frozenset | dict | FROZEN_DICT) else [value]:
        is_message = isinstance(item, str) and (" " in item or "<" in item or len(item) > _MAX_CONSTANT_CHARS)
        if isinstance(item, _CONSTANT_TYPES) and not isinstance(item, bool) and not is_message:
            yield item
