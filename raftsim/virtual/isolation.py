"""Keeps a program inside the simulation. An audit hook rejects any call that would reach the real world."""

import sys
import threading
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from raftsim.virtual.call_stacks import is_called_from, is_debugger_calling

_PROCESS: Final = "another process would run in real time. Start it before simulate(), or mock it in the test."
_SOCKET: Final = (
    "this socket would reach the real network. Use asyncio streams and servers, or run a blocking TCP client with "
    "asyncio.to_thread."
)
_REASONS: Final = {
    "subprocess.Popen": _PROCESS,
    **{f"os.{call}": _PROCESS for call in ("exec", "fork", "forkpty", "posix_spawn", "spawn", "system")},
    **{f"socket.{call}": _SOCKET for call in ("bind", "connect", "sendmsg", "sendto")},
    **{f"socket.{call}": _SOCKET for call in ("getaddrinfo", "gethostbyaddr", "gethostbyname", "getnameinfo")},
}
_LEAKS_SHOWN: Final = 5

_this_thread = threading.local()  # Its `simulated` attribute is true if the thread belongs to a simulation.
_hooked = threading.Event()
_leaks: dict[str, None] = {}  # ordered set of the messages that `leaks_reported` will report


class OutsideSimulation(RuntimeError):
    """Raised when a program in virtual time tries to reach the real world.

    The message identifies the call and suggests an alternative.
    """


class SimulationWarning(RuntimeWarning):
    """Warns that something outside the simulation may have affected a run."""


def is_simulated() -> bool:
    """Return whether the current thread is running code that belongs to a simulation."""
    if not getattr(_this_thread, "simulated", False) or is_debugger_calling():
        return False
    exempt = getattr(_this_thread, "real_time_modules", ())
    return not (exempt and is_called_from(exempt))


@contextmanager
def real_time_for(modules: tuple[str, ...]) -> Iterator[None]:
    """Keep the modules with these prefixes outside the simulation, although they share this thread with the program."""
    _this_thread.real_time_modules = modules
    try:
        yield
    finally:
        del _this_thread.real_time_modules


@contextmanager
def simulated(*, yes: bool = True) -> Iterator[None]:
    """Mark the current thread as inside a simulation (or outside, with `yes=False`) for the duration of the block."""
    previous = set_simulated(yes=yes)
    try:
        yield
    finally:
        _this_thread.simulated = previous


def set_simulated(*, yes: bool) -> bool:
    """Mark the current thread like `simulated`, but without a block's overhead. Return the previous mark."""
    if not _hooked.is_set():
        _hooked.set()
        sys.addaudithook(_reject)  # This is permanent, because Python can't remove audit hooks.
    previous, _this_thread.simulated = getattr(_this_thread, "simulated", False), yes
    return previous


def _reject(event: str, _: tuple[Any, ...]) -> None:
    if event in _REASONS and is_simulated():
        raise refusal(event, _REASONS[event])


def refusal(call: str, reason: str) -> OutsideSimulation:
    return outside_simulation(f"{call} isn't allowed in virtual time: {reason}")


def outside_simulation(message: str) -> OutsideSimulation:
    """Return the exception to raise, and remember its message in case the program catches it."""
    note_leak(message)
    return OutsideSimulation(message)


def note_leak(message: str) -> None:
    _leaks[message] = None


def note_outside_thread(thread: threading.Thread, effect: str) -> None:
    note_leak(
        f"the thread {thread.name} {effect}. That thread started before the run, so it uses real time. Start it inside "
        "the test."
    )


@contextmanager
def leaks_reported() -> Iterator[None]:
    """Report the run's contacts with the real world, as notes if the block fails and as warnings otherwise."""
    _leaks.clear()
    try:
        yield
    except BaseException as error:
        for message in list(_leaks)[:_LEAKS_SHOWN]:
            if message not in str(error):
                error.add_note(f"Earlier in the run: {message}")
        raise
    for message in list(_leaks)[:_LEAKS_SHOWN]:
        warn(f"the run passed despite this problem: {message}")


def warn(message: str) -> None:
    """Show a SimulationWarning. The run may well be valid, so `-W error` doesn't turn this into a failure."""
    try:
        warnings.warn(message, SimulationWarning, stacklevel=1)
    except SimulationWarning as warning:
        warnings.showwarning(warning, SimulationWarning, __file__, 0)
