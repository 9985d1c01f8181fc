"""Keeps a live fixture's background work going while the test, rather than a step, is running."""

from collections.abc import Iterator
from contextlib import contextmanager
from threading import Event, Lock, Thread

from raftsim.scenario.live.live_target import POLL_S
from raftsim.scenario.steps.run_context import RunContext


class BackgroundThread:
    """Calls `RunContext.pump` between the cluster's methods. It only starts once there's something to do."""

    def __init__(self, context: RunContext) -> None:
        self._context = context
        self._turn = Lock()
        self._calls = 0  # the methods that are running, on any thread
        self._has_missed_turn = False
        self._stopped = Event()
        self._thread: Thread | None = None
        self._error: Exception | None = None

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Leave the cluster to a method, which does the background work while it waits. Raises the thread's error."""
        with self._turn:
            if self._error is not None:
                raise self._error
            self._calls += 1
        try:
            yield
        finally:
            with self._turn:
                self._calls -= 1
                if self._thread is None and not self._stopped.is_set() and self._context.has_background_work:
                    self._thread = Thread(target=self._run, name="raftsim background", daemon=True)
                    self._thread.start()
            if self._has_missed_turn:  # A loop around a method that never waits, such as `holds`, leaves no gaps.
                self._take_turn()

    @contextmanager
    def resumed(self) -> Iterator[None]:
        """Inside `paused`, let the thread work while the method runs the test's own code."""
        with self._turn:
            self._calls -= 1
        try:
            yield
        finally:
            with self._turn:
                self._calls += 1

    def finish(self) -> None:
        """Check the state that the test ended in, and stop. Raises the thread's error, but only once."""
        if not self._stopped.is_set():
            self._context.target.discard_statuses()
            self._take_turn()
        if error := self.stop():
            raise error

    def stop(self) -> Exception | None:
        """Stop the thread, and return its error."""
        with self._turn:
            self._stopped.set()
        if self._thread is not None:
            self._thread.join()
        error, self._error = self._error, None
        return error

    def _run(self) -> None:
        while self._error is None and not self._stopped.wait(POLL_S):
            self._take_turn()

    def _take_turn(self) -> None:
        with self._turn:
            is_due = self._error is None and not self._stopped.is_set() and self._context.has_background_work
            self._has_missed_turn = is_due and self._calls > 0
            if is_due and not self._calls:
                try:
                    self._context.pump()
                except Exception as error:  # noqa: BLE001 - raised on the test's thread
                    self._error = error
