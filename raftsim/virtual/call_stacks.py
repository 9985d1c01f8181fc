"""Inspects call stacks to find out where the program is, and whether a debugger has stopped it."""

import inspect
import os
import sys
from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from types import FrameType, MethodType
from typing import Any, Final

# pdb, ipdb, and PuDB are built on bdb. PyCharm and VS Code use pydevd.
_DEBUGGER_FILES: Final = ("bdb.py", "pydevd")
_TYPED_CODE: Final = ("<stdin>", "<string>")  # filenames of expressions that are evaluated at a breakpoint
_OWN_PACKAGES: Final = ("raftsim.virtual", "raftsim.testing.virtual")
TEST_RUNNERS: Final = ("hypothesis.", "_pytest.", "pluggy.", "pytest_timeout")  # prefixes of module names
_TEST_CALLERS: Final = frozenset({"hypothesis.core", "hypothesis.stateful", "_pytest.python", "_pytest.unittest"})
_HIDDEN_MODULES: Final = ("raftsim.", "asyncio.base_events", "asyncio.events")
_LIBRARY_DIRECTORIES: Final = frozenset({"site-packages", "dist-packages"})


def call_program[T](function: Callable[[], T]) -> T:
    """Call `function`. This frame separates the program from the test runner and any debugger that launched it."""
    return function()


def _program_frames(frame: FrameType | None) -> Iterator[FrameType]:
    """Yield `frame` and its callers within the program. A test's own thread has no `call_program` below it."""
    while frame is not None:
        module = frame.f_globals.get("__name__")
        # Reading a code object is slow, because it calls the audit hook.
        if module in _TEST_CALLERS or (module == __name__ and frame.f_code is call_program.__code__):
            return
        yield frame
        frame = frame.f_back


def is_called_from(modules: tuple[str, ...]) -> bool:
    """Return whether the innermost caller outside the standard library has one of these prefixes in its module name."""
    frame = inspect.currentframe()
    while frame is not None:
        name = str(frame.f_globals.get("__name__"))
        if name.partition(".")[0] not in sys.stdlib_module_names and not name.startswith(_OWN_PACKAGES[0]):
            return name.startswith(modules)
        frame = frame.f_back
    return False


def thread_frames(thread_id: int) -> list[FrameType]:
    """Return a thread's frames within the program, starting with the innermost.

    Only call this for a thread that's waiting or seems stuck. A reference to a running frame can delay the finalizers
    of its variables, which would change the run.
    """
    return list(_program_frames(sys._current_frames().get(thread_id)))


def thread_location(thread_id: int) -> str:
    """Return the source lines that a thread is running, from the outermost frame to the innermost."""
    frames = thread_frames(thread_id)
    is_acquiring = any(frame.f_code.co_name == "acquire" for frame in frames)
    return _source_lines(reversed(frames)) + (" (waiting for a lock or an event)" if is_acquiring else "")


def coroutine_location(coroutine: Any) -> str:
    """Return the source lines where a coroutine is suspended, from the outermost frame to the innermost."""
    frames = []
    while (frame := getattr(coroutine, "cr_frame", None)) is not None:
        frames.append(frame)
        coroutine = coroutine.cr_await
    return _source_lines(frames)


def _source_lines(frames: Iterable[FrameType]) -> str:
    """Return the program's own lines. A library's line is only shown if it's the innermost one."""
    visible = [frame for frame in frames if not frame.f_globals.get("__name__", "").startswith(_HIDDEN_MODULES)]
    shown = [frame for frame in visible if frame is visible[-1] or not _is_library(frame)]
    return ", ".join(f"{_filename(frame)}:{frame.f_lineno}" for frame in shown)


def _is_library(frame: FrameType) -> bool:
    package = frame.f_globals.get("__name__", "").partition(".")[0]
    directories = frame.f_code.co_filename.split(os.sep)
    return package in sys.stdlib_module_names or not _LIBRARY_DIRECTORIES.isdisjoint(directories)


def _filename(frame: FrameType) -> str:
    return os.path.basename(frame.f_code.co_filename)


def callers() -> Iterator[FrameType]:
    """Yield the program's frames on this thread, starting with the innermost one that isn't part of virtual time."""
    frames = _program_frames(inspect.currentframe())
    return (frame for frame in frames if frame.f_globals.get("__package__") not in _OWN_PACKAGES)


def caller_location() -> str:
    """Return the program's source line that called into virtual time, or "" if there's none."""
    return _source_lines(islice(callers(), 1))


def is_asyncio_calling() -> bool:
    innermost = next(callers(), None)
    return innermost is None or innermost.f_globals.get("__package__") == "asyncio"


def is_importing() -> bool:
    """Return whether the program is running a module's top-level code on this thread."""
    return any(frame.f_code.co_name == "<module>" for frame in _program_frames(inspect.currentframe()))


def is_at_breakpoint(thread_id: int) -> bool:
    return any(_filename(frame).startswith(_DEBUGGER_FILES) for frame in thread_frames(thread_id))


def is_debugger_calling() -> bool:
    """Return whether the current call is a debugger's own work, such as waiting for your next command."""
    if not _is_debugger_attached():  # This avoids walking the stack on every patched call.
        return False
    for frame in _program_frames(inspect.currentframe()):
        filename = _filename(frame)
        if filename in _TYPED_CODE:
            return False
        if filename.startswith(_DEBUGGER_FILES):
            return True
    return False


def _is_debugger_attached() -> bool:
    if sys.monitoring.get_tool(sys.monitoring.DEBUGGER_ID):
        return True
    return "pydevd" in sys.modules or type(sys.gettrace()) is MethodType
