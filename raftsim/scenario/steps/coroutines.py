"""Run steps, which are coroutines, without an event loop.

A waiting step is suspended if the target has other work to do, such as handling user requests.
"""

from collections.abc import Callable, Coroutine, Generator
from types import coroutine


@coroutine
def suspend(on_suspend: Callable[[], None]) -> Generator[Callable[[], None]]:
    """Suspend the running steps. A caller that blocks until they finish calls `on_suspend` before resuming them."""
    yield on_suspend


def run_until_complete[T](steps: Coroutine[Callable[[], None], None, T]) -> T:
    """Run the steps to completion and return their result."""
    while True:
        try:
            on_suspend = steps.send(None)
        except StopIteration as stop:
            result: T = stop.value
            return result
        on_suspend()
