"""Explains a call that failed with an extreme argument, and stops a test's call that such an argument keeps busy."""

import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from copy import deepcopy
from itertools import takewhile
from traceback import walk_stack
from types import FrameType
from typing import Any, Final, get_origin

import msgspec

from raftsim.base import system
from raftsim.machine.user_errors import USER_ERRORS, is_users_module
from raftsim.replicated.choices import choices_of
from raftsim.replicated.hints import builtin_equivalent
from raftsim.replicated.methods import Method
from raftsim.replicated.shapes import Form, Shape

LARGE_COLLECTION: Final = 250  # A snapshot splits a collection of this size into several records.
LONG_LOOP: Final = 10**7  # A loop of this length may take seconds.
_CPU_LIMIT_S: Final = 1.0  # A server that's busy for this long has lost its leadership.
_TICKS: Final = 4  # per limit
_IMPORTS: Final = {"Between": "raftsim.replicated", "Meta": "msgspec"}


class NeverFinishes(Exception):
    """A method or an invariant is still working on an extreme argument."""


def extreme_advice(method: Method, arguments: dict[str, Any]) -> str:
    """Return a line for each extreme value in arguments in their JSON form, with a type hint that would refuse it."""
    typed = method.decode_arguments(msgspec.json.encode(arguments))
    lines = [line for name, codec in method.parameters.items() for line in _advice(codec.shape, [typed[name]], name)]
    return "\n".join(f"In {method.name}, {line}" for line in dict.fromkeys(lines))


@contextmanager
def cpu_limit(has_extremes: Callable[[], bool]) -> Iterator[None]:
    """Raise NeverFinishes inside a slow call to the user's code, if it or an earlier call had an extreme argument.

    The rest of the block doesn't count, because checking a large state can take any time. Calls with ordinary arguments
    have no limit. Nor do calls on Windows or outside the main thread.
    """
    if not hasattr(signal, "setitimer") or threading.current_thread() is not threading.main_thread():
        yield
        return

    block = sys._getframe(2)
    call: FrameType | None = None
    ticks = 0

    def interrupt(_signal: int, frame: FrameType | None) -> None:
        nonlocal call, ticks
        previous_call, call = call, _users_call(block, frame)
        ticks = ticks + 1 if call is previous_call else 0
        if call is not None and ticks >= _TICKS and has_extremes():
            raise NeverFinishes(f"{call.f_code.co_name} was still running after {_CPU_LIMIT_S:g} s of CPU time")

    previous = signal.signal(system.SIGVTALRM, interrupt)
    system.setitimer(system.ITIMER_VIRTUAL, _CPU_LIMIT_S / _TICKS, _CPU_LIMIT_S / _TICKS)
    try:
        yield
    finally:
        system.setitimer(system.ITIMER_VIRTUAL, 0)
        signal.signal(system.SIGVTALRM, signal.SIG_DFL if previous is None else previous)


def _users_call(block: FrameType, innermost: FrameType | None) -> FrameType | None:
    """Return the outermost call to the user's code that's running inside `block`."""
    frames = takewhile(lambda frame: frame is not block, (frame for frame, _ in walk_stack(innermost)))
    calls = [frame for frame in frames if is_users_module(frame.f_globals.get("__name__", ""))]
    return calls[-1] if calls else None


def require_termination(method: Method, arguments: dict[str, Any], state: object) -> None:
    """Try a call on a copy of `state`, and raise NeverFinishes. Do this before a simulated cluster gets the call."""
    typed = method.decode_arguments(msgspec.json.encode(arguments))
    try:
        copy = deepcopy(state)
        with cpu_limit(lambda: bool(extreme_advice(method, arguments))):
            method.function(copy, **typed)
    except NeverFinishes:
        raise
    except USER_ERRORS:
        return  # The cluster reports any other failure.


def _advice(shape: Shape, values: list[Any], path: str) -> Iterator[str]:
    if shape.form is Form.SCALAR:
        for extreme in choices_of(shape).scalar.extremes:
            if any(extreme.includes(value) for value in values if _is_decoded(shape, value)):
                yield _sentence(path, extreme.label, extreme.narrower)
        if shape.between is not None and any(type(value) is int and abs(value) > LONG_LOOP for value in values):
            yield _sentence(path, "a large integer", "")
        return
    if shape.form in (Form.COLLECTION, Form.MAPPING) and any(len(value) >= LARGE_COLLECTION for value in values):
        name = (get_origin(stored := builtin_equivalent(shape.bare_hint)) or stored).__name__
        yield _sentence(path, "a large collection", f"Annotated[{name}[...], Meta(max_length=100)]")
    for part, step, column in shape.columns(values):
        if inner := list(column):
            yield from _advice(part, inner, path + step)


def _is_decoded(shape: Shape, value: object) -> bool:
    return shape.cls is Any or type(value) is shape.cls


def _sentence(path: str, label: str, narrower: str) -> str:
    fact = f"{path} is {label}, which a server accepts."
    if not narrower:
        return fact
    imports = "".join(f" (from {module} import {name})" for name, module in _IMPORTS.items() if f"{name}(" in narrower)
    return f"{fact} To refuse such calls, give it a type hint like {narrower}{imports}."
