"""Installs the stand-ins and the other process-wide settings that a run needs, and undoes them afterward."""

import asyncio
import gc
import os
import random
import sys
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from types import BuiltinMethodType, FunctionType, ModuleType
from typing import Any, Final

from raftsim.base.lazy_imports import finish_imports
from raftsim.virtual.captured_references import Captured, find_captured, subclasses, substitute
from raftsim.virtual.cpython_internals import (
    check_interpreter,
    condition_lookups,
    objects_newer_than,
    reference_count,
    set_class_attribute,
)
from raftsim.virtual.isolation import warn
from raftsim.virtual.replacements import CLOCK_METHODS, DATE, METHODS, STAND_INS
from raftsim.virtual.stable_hashes import AsyncioInRun, install_hashes
from raftsim.virtual.stand_ins import StandIn

# A class, such as `select.epoll`, is only replaced by name, because its methods and instances also refer to it.
_BY_ORIGINAL_ID: Final = {
    id(stand_in.real): stand_in for stand_in in STAND_INS.values() if not isinstance(stand_in.real, type)
}
_CLOCK_METHOD_NAMES: Final = {method.name for method in CLOCK_METHODS}

_one_thread_at_a_time = threading.RLock()


class _CapturedFunctions:
    """The stored references to patched functions. Searching takes longer than a short run, so the result is reused."""

    def __init__(self) -> None:
        self.are_replaced = False
        self._captured = Captured()
        self._counts: dict[int, int] = {}  # the reference count of each function after the last search
        self._clock_methods: list[object] = []  # the bound methods among the functions
        self._last_run_marker: list[None] = []  # created at the end of a run, so it's older than anything new

    def replace(self, undo: ExitStack) -> None:
        if self._is_outdated():
            self._search()
        self._warn_about_real_clocks()
        undo.callback(setattr, self, "are_replaced", False)  # noqa: FBT003
        self.are_replaced = True
        for reference in self._captured.references:
            replacement = substitute(reference.original, _stand_in_for)
            undo.callback(reference.swap, replacement, reference.original)
            reference.swap(reference.original, replacement)

    def mark_end_of_run(self) -> None:
        self._last_run_marker = []

    def _functions(self) -> tuple[object, ...]:
        return *(stand_in.real for stand_in in _BY_ORIGINAL_ID.values()), *self._clock_methods

    def _is_outdated(self) -> bool:
        is_intact = all(reference.holds(reference.original) for reference in self._captured.references)
        return not is_intact or _reference_counts(self._functions()) != self._counts or self._has_new_clock_method()

    def _has_new_clock_method(self) -> bool:
        """Return whether something has stored a method such as `datetime.now`, which no reference count reveals."""
        new_objects = objects_newer_than(self._last_run_marker)
        methods = _bound_clock_methods() if new_objects is None else filter(_is_bound_clock_method, new_objects)
        return not set(map(id, methods)) <= set(map(id, self._clock_methods))

    def _search(self) -> None:
        # Release the holders that nothing else needs anymore.
        self._captured, self._counts, self._clock_methods = Captured(), {}, []
        self._clock_methods = _bound_clock_methods()
        self._captured = find_captured(self._functions(), StandIn, self._clock_methods)
        self._counts = _reference_counts(self._functions())

    def _warn_about_real_clocks(self) -> None:
        clock_names = {id(function): name for function in self._functions() if (name := _clock_name(function))}
        for function_id, holder in dict.fromkeys(self._captured.unwritable):
            if name := clock_names.get(function_id):
                warn(
                    f"a {holder} object stored {name} before the run, where raftsim can't replace it. If your program "
                    f"uses that object, it gets real time. Store a lambda that calls {name} instead."
                )


_captured_functions = _CapturedFunctions()


@contextmanager
def patched() -> Iterator[None]:
    """Install the stand-ins for the duration of the block. They have no effect until a run is activated.

    Blocks can be nested, so that consecutive runs share one search for stored references.
    """
    finish_imports()  # A deferred import would capture stand-ins, and only the first run would do its work.
    with _one_thread_at_a_time, ExitStack() as undo:
        check_interpreter()  # This would fail if another thread's run froze the objects that it searches.
        if not _captured_functions.are_replaced:
            remove_leftover_stand_ins()
            undo.callback(_captured_functions.mark_end_of_run)
            undo.callback(_restore_new_modules, set(sys.modules))
            install_hashes()
            _patch_methods(undo)
            _captured_functions.replace(undo)
            undo.callback(setattr, asyncio, "__class__", type(asyncio))
            asyncio.__class__ = AsyncioInRun
        _patch_functions(undo)
        yield


def remove_leftover_stand_ins() -> None:
    """Clean up after any mock that was installed during a run and removed after it, which puts a stand-in back."""
    for module in {stand_in.module for stand_in in STAND_INS.values()}:
        _restore_globals(module)


def _patch_methods(undo: ExitStack) -> None:
    for method in METHODS:
        _patch_class(method.owner, method.name, method.stand_in(), undo)
    for name, lookup in condition_lookups().items():
        _patch_class(threading.Condition, name, lookup, undo)


def _patch_class(owner: type, name: str, value: object, undo: ExitStack) -> None:
    declared = vars(owner).get(name)
    set_class_attribute(owner, name, value)
    if declared is None:  # The attribute is inherited or belongs to instances.
        undo.callback(delattr, owner, name)
    else:
        undo.callback(set_class_attribute, owner, name, declared)


def _patch_functions(undo: ExitStack) -> None:
    """Patch each function in its own module.

    Virtual time overrides a plain function that a fixture has put there, such as a `time.sleep` that does nothing. A
    mock object stays, because the test may check its calls.
    """
    for stand_in in STAND_INS.values():
        current = getattr(stand_in.module, stand_in.name)
        if stand_in == current or type(current) is FunctionType:
            undo.callback(setattr, stand_in.module, stand_in.name, current)
            setattr(stand_in.module, stand_in.name, stand_in)


def _restore_new_modules(old_names: set[str]) -> None:
    for name, module in list(sys.modules.items()):
        if name not in old_names and type(module) is ModuleType:
            _restore_globals(module)


def _restore_globals(module: ModuleType) -> None:
    for name, value in list(vars(module).items()):
        if type(value) is StandIn:
            setattr(module, name, value.real)


def _reference_counts(functions: tuple[object, ...]) -> dict[int, int]:
    return {id(function): reference_count(function) for function in functions}


def _bound_clock_methods() -> list[object]:
    """Return every stored `datetime.now` and similar method. Each lookup of such a method creates a new object."""
    gc.unfreeze()  # A search can't see frozen objects.
    return [value for value in gc.get_referrers(*subclasses(DATE)) if _is_bound_clock_method(value)]


def _is_bound_clock_method(value: Any) -> bool:
    if type(value) is not BuiltinMethodType or value.__name__ not in _CLOCK_METHOD_NAMES:
        return False
    return isinstance(value.__self__, type) and issubclass(value.__self__, DATE)


def _stand_in_for(value: Any) -> object:
    if _is_bound_clock_method(value):
        return getattr(value.__self__, value.__name__)
    return _BY_ORIGINAL_ID.get(id(value), value)


def _clock_name(function: Any) -> str | None:
    if _is_bound_clock_method(function):
        return str(function.__qualname__)
    stand_in = _BY_ORIGINAL_ID[id(function)]
    return f"time.{stand_in.name}" if stand_in.module is time else None


@contextmanager
def manual_garbage_collection() -> Iterator[None]:
    """Disable automatic garbage collection so that `Schedule` decides when it happens.

    A collection can close connections, and automatic collections would happen at different points in each run. Existing
    objects are frozen to make collections faster.
    """
    with ExitStack() as undo:
        if gc.isenabled():
            gc.disable()
            undo.callback(gc.enable)
        gc.freeze()
        undo.callback(gc.unfreeze)
        undo.callback(gc.collect)  # Otherwise, this run's finalizers would run during some later test.
        yield


class _Heap:
    live_blocks = 0  # after the last full collection


def collect_earlier_runs() -> None:
    """Run a full collection if the heap has grown by half since the last one.

    A run's objects become garbage only after it has ended. The next run freezes them, so Python would never free them.
    """
    if sys.getallocatedblocks() >= 1.5 * _Heap.live_blocks:
        gc.collect()
        _Heap.live_blocks = sys.getallocatedblocks()


@contextmanager
def seeded_random(seed: int) -> Iterator[None]:
    """Seed the `random` module's global generator for the duration of the block."""
    state = random.getstate()
    random.seed(f"{seed}/random")
    try:
        yield
    finally:
        random.setstate(state)


@contextmanager
def environment_variables(values: Mapping[str, str]) -> Iterator[None]:
    """Set environment variables for the duration of the block."""
    with ExitStack() as undo:
        for name, value in values.items():
            if name in os.environ:
                undo.callback(os.environ.update, {name: os.environ[name]})
            else:
                undo.callback(os.environ.pop, name, None)
            os.environ[name] = value
        yield
