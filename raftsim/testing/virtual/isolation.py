"""Keeps a program inside the simulation. An audit hook rejects any call that would reach the real world."""

from __future__ import annotations

import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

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

_this_thread = threading.local()  # Its `simulated` attribute is true if the thread belongs to a simulation.
_hooked = threading.Event()


class OutsideSimulation(RuntimeError):
    """Raised when a program in virtual time tries to reach the real world.

    The message identifies the call and suggests an alternative.
    """


def is_simulated() -> bool:
    """Return whether the current thread belongs to a simulation."""
    return getattr(_this_thread, "simulated", False)


@contextmanager
def simulated(*, yes: bool = True) -> Iterator[None]:
    """Mark the current thread as inside a simulation (or outside, with `yes=False`) for the duration of the block."""
    if not _hooked.is_set():
        _hooked.set()
        sys.addaudithook(_reject)  # This is permanent, because Python can't remove audit hooks.
    previous, _this_thread.simulated = is_simulated(), yes
    try:
        yield
    finally:
        _this_thread.simulated = previous


def _reject(event: str, _: tuple[Any, ...]) -> None:
    if event in _REASONS and is_simulated():
        raise refusal(event, _REASONS[event])


def refusal(call: str, reason: str) -> OutsideSimulation:
    return OutsideSimulation(f"{call} isn't allowed in virtual time: {reason}")
