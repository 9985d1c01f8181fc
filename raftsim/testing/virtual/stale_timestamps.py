"""Reports wall-clock timestamps that the program took in real time or during an earlier run.

Programs write the wall-clock time to the cluster, so it must be a plain number that's the same in every run. That puts
older timestamps in the future. To find them, this module looks at the data that the clock's callers can see. Like
`captured_references.py`, it never runs that data's code.
"""

from __future__ import annotations

import datetime as dt
import gc
import weakref
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from itertools import islice
from types import FrameType, FunctionType, ModuleType
from typing import Any, Final

from raftsim.testing.virtual.call_stacks import callers
from raftsim.testing.virtual.cpython_internals import class_namespace
from raftsim.testing.virtual.isolation import note_leak

_CALLERS_CHECKED: Final = 3
_DEPTH: Final = 4  # references to follow from a variable
_VALUES_PER_VARIABLE: Final = 200
_DAY_S: Final = 86_400.0
_HORIZON_S: Final = 30 * _DAY_S  # A number that's further ahead of a clock isn't treated as a timestamp.
# These packages keep timestamps that the program's decisions don't depend on.
_TOOLS: Final = ("raftsim", "_pytest", "pluggy", "hypothesis", "pdb", "bdb", "importlib")
_IGNORED_PACKAGES: Final = (*_TOOLS, "logging", "asyncio", "aiohttp", "threading")
_UNITS_PER_SECOND: Final = (1, 10**3, 10**6, 10**9)

_Variable = Callable[[], object]  # returns a variable's current value, without keeping the value alive

# The timestamps that outlived earlier runs. They're matched by identity, because a later run can read the same time.
_left_behind: dict[int, object] = {}
_LEFT_BEHIND_KEPT: Final = 10_000


class StaleTimestamps:
    """The checks for one run, which starts at `virtual_start_s` on its own clock and at `real_start_s` in real time."""

    def __init__(self, virtual_start_s: float, real_start_s: float) -> None:
        self._virtual_start_s = virtual_start_s
        self._real_start_s = real_start_s
        self._checked_calls: set[tuple[int, ...]] = set()
        self._variables: list[_Variable] = []

    def check_caller(self) -> None:
        """Check the code that's reading the wall clock, unless this run has already checked it."""
        frames = list(islice(callers(), _CALLERS_CHECKED))
        call = tuple(id(frame.f_code) for frame in frames)
        if not frames or call in self._checked_calls:
            return
        self._checked_calls.add(call)
        if not _is_ignored(frames[0].f_globals.get("__name__")):
            for frame in frames:
                if not _is_ignored(frame.f_globals.get("__name__")):
                    self._check_frame(frame)

    def _check_frame(self, frame: FrameType) -> None:
        global_names = [name for name in frame.f_code.co_names if name in frame.f_globals]
        self._variables += [partial(frame.f_globals.get, name) for name in global_names]
        values = {name: frame.f_globals[name] for name in global_names}
        for name, value in frame.f_locals.items():
            values[name] = value
            with suppress(TypeError):
                self._variables.append(weakref.ref(value))
        for name, value in values.items():
            if origin := next(filter(None, map(self._stale_origin, _nearby_values(value))), None):
                note_leak(
                    f"{frame.f_code.co_qualname} reads the wall clock, and its variable {name} holds a timestamp from "
                    f"{origin}. Every run starts on the same date, so that timestamp can appear to be in the future. "
                    "Create or reset it inside the test, or use time.monotonic."
                )

    def _stale_origin(self, value: object) -> str | None:
        if id(value) in _left_behind:
            return "an earlier run"
        return "real time" if _is_timestamp_after(value, self._real_start_s - _DAY_S) else None

    def finish(self) -> None:
        """Remember the timestamps that the run leaves behind."""
        for variable in self._variables:
            for value in _nearby_values(variable()):
                if _is_timestamp_after(value, self._virtual_start_s):
                    _left_behind[id(value)] = value
        for oldest in list(islice(_left_behind, max(len(_left_behind) - _LEFT_BEHIND_KEPT, 0))):
            del _left_behind[oldest]


def _is_ignored(module_name: object) -> bool:
    return type(module_name) is str and module_name.partition(".")[0] in _IGNORED_PACKAGES


def _is_timestamp_after(value: object, start_s: float) -> bool:
    """Return whether a value is a time soon after `start_s`."""
    if type(value) is dt.datetime:
        with suppress(ValueError, OverflowError, OSError):  # such as for `datetime.min`
            value = value.timestamp()
    if type(value) is not float and type(value) is not int:
        return False
    return any(start_s * unit < value <= (start_s + _HORIZON_S) * unit for unit in _UNITS_PER_SECOND)


def _nearby_values(root: object) -> Iterator[object]:
    """Yield `root` and the values that it refers to, starting with the closest."""
    level = [root]
    for _ in range(_DEPTH):
        yield from level
        children = (child for parent in level for child in _children(parent))
        level = list(islice(children, _VALUES_PER_VARIABLE))
    yield from level


def _children(value: Any) -> list[object]:
    if type(value) is FunctionType:
        return list(value.__closure__ or ())
    is_class = issubclass(type(value), type)
    namespace = class_namespace(value if is_class else type(value))
    if issubclass(type(value), ModuleType | FrameType) or _is_ignored(namespace.get("__module__")):
        return []
    if is_class:
        return [attribute for name, attribute in namespace.items() if not name.startswith("__")]
    return gc.get_referents(value)
