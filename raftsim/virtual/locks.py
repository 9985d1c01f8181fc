"""Makes Python's own locks and simple queues wait in virtual time, no matter when they were created.

Python builds events, conditions, queues, futures, and thread pools on these, so they all wait in virtual time.
"""

import _thread
import queue
import threading
from collections.abc import Callable
from typing import Any, Final
from weakref import WeakKeyDictionary

from raftsim.virtual.isolation import note_outside_thread
from raftsim.virtual.threads import can_wait, wait

OUTSIDE_HOLDER_S: Final = 2.0  # real time to wait for a lock that a thread outside the simulation may be holding

_ACQUIRE_LOCK: Final[Callable[..., bool]] = _thread.LockType.acquire
_ACQUIRE_RLOCK: Final[Callable[..., bool]] = _thread.RLock.acquire


class Locks:
    """The locks that threads use during one run."""

    def __init__(self) -> None:
        self._is_shared: WeakKeyDictionary[Any, bool] = WeakKeyDictionary()  # whether outside threads also use a lock
        self._awaited: list[threading.Condition] = []  # one entry for each waiting thread

    def wait_for_notification(self, condition: threading.Condition, wait_for_it: Callable[[], bool]) -> bool:
        self._awaited.append(condition)
        try:
            return wait_for_it()
        finally:
            self._awaited.remove(condition)

    def note_outside_notification(self, condition: threading.Condition) -> None:
        if condition in self._awaited:
            note_outside_thread(threading.current_thread(), "woke the program")

    def note_outside_use(self, lock: Any) -> None:
        self._is_shared[lock] = True

    def acquire(self, lock: Any, blocking: bool = True, timeout: float = -1) -> bool:
        """Acquire a Lock or an RLock, and let other threads run while it's held."""
        real = _ACQUIRE_LOCK if isinstance(lock, _thread.LockType) else _ACQUIRE_RLOCK
        # The bookkeeping comes first, because a timeout between acquiring and returning would leave the lock held.
        is_first_use = lock not in self._is_shared
        self._is_shared.setdefault(lock, False)
        if real(lock, blocking=False):
            return True
        if is_first_use:
            self._is_shared[lock] = True
        if not blocking:
            return False
        # If an outside thread holds, say, a log handler's lock, virtual time must stand still to keep runs repeatable.
        # A simulated process has no threads, so any holder is an outside thread, even if it came between two turns.
        if self._is_shared[lock] or not can_wait():
            if real(lock, timeout=OUTSIDE_HOLDER_S if timeout < 0 else min(timeout, OUTSIDE_HOLDER_S)):
                return True
            self._is_shared[lock] = False
        return wait(lambda: not lock.locked(), None if timeout < 0 else timeout) and real(lock)

    def reacquire(self, real: Callable[[Any, object], None], lock: Any, state: object) -> None:
        """Restore an RLock's recursion level at the end of `Condition.wait`."""
        self.acquire(lock)
        lock.release()
        real(lock, state)


def get_item(items: queue.SimpleQueue[object], block: bool = True, timeout: float | None = None) -> object:
    """Replace `SimpleQueue.get`."""
    if block and timeout is not None and timeout < 0:
        raise ValueError("'timeout' must be a non-negative number")
    if block and items.empty():
        wait(lambda: not items.empty(), timeout)
    return items.get_nowait()
