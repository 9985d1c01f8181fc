"""Inspects the data that a clock's callers can see, to find timestamps from before the run.

Like `captured_references.py`, it never runs that data's code.
"""

import gc
import weakref
from collections.abc import Callable, Iterator
from functools import partial
from http.cookiejar import CookieJar
from itertools import chain, islice
from types import FrameType, FunctionType, ModuleType
from typing import Any, Final, NamedTuple

from raftsim.virtual.call_stacks import callers
from raftsim.virtual.cpython_internals import class_namespace

_CALLERS_CHECKED: Final = 3
_DEPTH: Final = 4  # references to follow from a variable
_VALUES_PER_VARIABLE: Final = 200
_LEFT_BEHIND_KEPT: Final = 10_000
# These packages keep timestamps that the program's decisions don't depend on.
_TOOLS: Final = ("raftsim", "_pytest", "pluggy", "hypothesis", "pdb", "bdb", "importlib")
_IGNORED_PACKAGES: Final = frozenset({*_TOOLS, "logging", "asyncio", "aiohttp", "threading"})


class Variable(NamedTuple):
    function: str
    name: str
    value: object


class ClockCallers:
    """The places in the program that have read one clock during one run."""

    def __init__(self) -> None:
        self._known_calls: set[tuple[int, ...]] = set()
        self._lookups: list[Callable[[], object]] = []  # each returns a variable's current value

    def new_variables(self) -> list[Variable]:
        """Return the variables of the code that's reading the clock, unless that code has already read it."""
        if not is_program_reading():
            return []
        frames = list(islice(callers(), _CALLERS_CHECKED))
        call = tuple(id(frame.f_code) for frame in frames)
        if call in self._known_calls:
            return []
        self._known_calls.add(call)
        program_frames = (frame for frame in frames if not _is_ignored(frame.f_globals.get("__name__")))
        return list(chain.from_iterable(map(self._variables_of, program_frames)))

    def _variables_of(self, frame: FrameType) -> list[Variable]:
        global_names = [name for name in frame.f_code.co_names if name in frame.f_globals]
        self._lookups += [partial(frame.f_globals.get, name) for name in global_names]
        values = {name: frame.f_globals[name] for name in global_names}
        for name, value in dict(frame.f_locals).items():
            values[name] = value
            try:
                self._lookups.append(weakref.ref(value))
            except TypeError:
                if name in frame.f_code.co_freevars:  # A closure's list or dictionary can outlive the run.
                    self._lookups.append(partial(_identity, value))
        return [Variable(frame.f_code.co_qualname, name, value) for name, value in values.items()]

    def surviving_values(self) -> Iterator[object]:
        """Yield the values that are still reachable from the callers' globals and objects."""
        for lookup in self._lookups:
            yield from nearby_values(lookup())


def is_program_reading() -> bool:
    """Return whether the code that's reading a clock might base a decision on a stored timestamp."""
    innermost = next(callers(), None)
    return innermost is not None and not _is_ignored(innermost.f_globals.get("__name__"))


def forget_oldest(left_behind: dict[int, Any]) -> None:
    """Limit the size of a table of timestamps that outlived their runs."""
    for oldest in list(islice(left_behind, max(len(left_behind) - _LEFT_BEHIND_KEPT, 0))):
        del left_behind[oldest]


def _identity(value: object) -> object:
    return value


def _is_ignored(module_name: object) -> bool:
    return type(module_name) is str and module_name.partition(".")[0] in _IGNORED_PACKAGES


def nearby_values(root: object) -> Iterator[object]:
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
    if issubclass(type(value), CookieJar):  # It stores the time of its last use, but never reads an old value.
        return []
    if is_class:
        return [attribute for name, attribute in namespace.items() if not name.startswith("__")]
    return gc.get_referents(value)
