"""Stops a run in a way that the program's retry loops and asyncio's exception handlers can't ignore."""

from asyncio import CancelledError
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NoReturn


class SimulationStalled(RuntimeError):
    """Raised when a program in virtual time doesn't finish."""


class Stop(SystemExit):
    """Unwinds the program. Neither `except Exception` nor an event loop swallows a SystemExit."""


class Failure:
    """The reason that a run failed, which `simulate` raises no matter what the program does afterward."""

    def __init__(self) -> None:
        self.error: BaseException | None = None
        self.is_interrupted = False  # The cause was a real-time event, such as a timeout or Ctrl-C.
        self.must_stop = False

    def record(self, error: BaseException) -> None:
        """Fail the run, and stop the program the next time it waits. The first error wins."""
        if self.error is None:
            self.error = error
        self.must_stop = True

    def record_interruption(self, error: BaseException) -> None:
        """Fail the run because of a real-time event."""
        self.is_interrupted = True
        if isinstance(error, KeyboardInterrupt):  # Ctrl-C must end the test session even if this test already failed.
            self.error = error
        self.record(error)

    def record_uncaught(self, error: BaseException | None) -> bool:
        """Fail the run if a callback, task, or thread raised a test runner's exception, and return whether it did.

        Exceptions such as the one from `pytest.fail` don't derive from Exception, because they must not be caught.
        """
        if error is None or isinstance(error, Exception | SystemExit | GeneratorExit | CancelledError):
            return False
        self.record(error)
        return True

    def stop(self, error: BaseException) -> NoReturn:
        """Fail the run, and stop the program immediately."""
        self.record(error)
        raise Stop

    def check(self) -> None:
        """Stop the program if the run has failed."""
        if self.must_stop:
            raise Stop

    @contextmanager
    def raised_on_exit(self) -> Iterator[None]:
        """Raise the run's error after the block, even if it was only recorded while the run's garbage was collected."""
        try:
            yield
        except Stop:
            if self.error is None:
                raise
        if self.error is not None:
            raise self.error
