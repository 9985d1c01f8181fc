"""Creates a server's event loop, using uvloop if it's installed."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from raftsim.server.requests import Outcome

T = TypeVar("T")


def loop_factory() -> Callable[[], asyncio.AbstractEventLoop] | None:
    """The factory of uvloop's loop; None: asyncio's default."""
    try:
        import uvloop
    except ImportError:
        return None
    factory: Callable[[], asyncio.AbstractEventLoop] = uvloop.new_event_loop
    return factory


def run(main: Coroutine[Any, Any, T]) -> T:
    """Run `main` until it returns, as `asyncio.run` does."""
    with asyncio.Runner(loop_factory=loop_factory()) as runner:
        return runner.run(main)


def first_result() -> tuple[asyncio.Future[Outcome], Callable[[Outcome], None]]:
    """A future, and the callback that gives it a result: the first one counts, unless the future was cancelled."""
    future: asyncio.Future[Outcome] = asyncio.get_running_loop().create_future()

    def set_result(outcome: Outcome) -> None:
        if not future.done():
            future.set_result(outcome)

    return future, set_result
