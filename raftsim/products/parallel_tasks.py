"""Runs blocking requests in parallel under a deadline. Unlike `concurrent.futures`, it never waits for stuck ones."""

import threading
import time
from collections.abc import Callable, Hashable


class ParallelTasks:
    """Runs tasks that can start more tasks. They use daemon threads, so a stuck task can't delay the exit."""

    def __init__(self) -> None:
        self._started: set[Hashable] = set()
        self._running = 0
        self._errors: list[Exception] = []
        self._changed = threading.Condition()

    def start(self, key: Hashable, task: Callable[[], None]) -> None:
        """Start `task`, unless one with this key was started before."""
        with self._changed:
            if key in self._started:
                return
            self._started.add(key)
            self._running += 1
        threading.Thread(target=self._run, args=(task,), daemon=True).start()

    def wait(self, deadline: float, is_enough: Callable[[], bool] = lambda: False) -> bool:
        """Wait until all tasks finish or `is_enough()`. Raises the first exception that a task raised.

        Returns False if the monotonic clock reaches `deadline` first.
        """
        with self._changed:
            finished = self._changed.wait_for(lambda: not self._running or is_enough(), deadline - time.monotonic())
        if self._errors:
            raise self._errors[0]
        return finished

    def _run(self, task: Callable[[], None]) -> None:
        try:
            task()
        except Exception as error:  # noqa: BLE001 - `wait` raises it
            self._errors.append(error)
        finally:
            with self._changed:
                self._running -= 1
                self._changed.notify_all()
