"""Creates a server's event loop, using uvloop if it's installed."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

from raftsim.server.requests import Outcome


def loop_factory() -> Callable[[], asyncio.AbstractEventLoop] | None:
    """Return uvloop's loop factory, or None to use asyncio's default."""
    try:
        import uvloop  # noqa: PLC0415 - an optional dependency
    except ImportError:
        return None
    factory: Callable[[], asyncio.AbstractEventLoop] = uvloop.new_event_loop
    return factory


def run[T](main: Coroutine[Any, Any, T]) -> T:
    """Run `main` to completion, like `asyncio.run`."""
    with asyncio.Runner(loop_factory=loop_factory()) as runner:
        return runner.run(main)


def first_result() -> tuple[asyncio.Future[Outcome], Callable[[Outcome], None]]:
    """Return a future and a callback that resolves it. The callback is a no-op once the future is done or canceled."""
    future: asyncio.Future[Outcome] = asyncio.get_running_loop().create_future()

    def set_result(outcome: Outcome) -> None:
        if not future.done():
            future.set_result(outcome)

    return future, set_result
