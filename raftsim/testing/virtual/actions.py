"""The actions that a test schedules with `after`.

They don't use the timers of the program's event loop, because those can't fire while a blocking client holds the loop.
"""

from __future__ import annotations

import asyncio
import heapq
import inspect
from collections.abc import Callable, Coroutine
from contextvars import Context, ContextVar, copy_context
from dataclasses import dataclass, field
from itertools import count
from math import inf
from typing import Any, Final

from raftsim.testing.virtual.failure import Failure
from raftsim.testing.virtual.isolation import note_leak

_LATE_S: Final = 0.001  # An async action may start this late, because a busy event loop consumes virtual time.
_BLOCKED_S: Final = 0.1  # An action may block for long enough to send a few requests.

_is_in_action: Final = ContextVar("is_in_action", default=False)


@dataclass(order=True)
class _Action:
    due: float
    number: int
    function: Callable[..., object]
    args: tuple[Any, ...]
    context: Context = field(default_factory=copy_context)

    def __str__(self) -> str:
        name = getattr(self.function, "__name__", None) or repr(self.function)
        return f"the action {name}, which after() scheduled for {self.due:.3f} s,"


@dataclass
class ActionCounts:
    scheduled: int = 0
    finished: int = 0
    faults: int = 0  # An async action can inject faults without ever finishing.

    @property
    def has_effect(self) -> bool:
        return bool(self.finished or self.faults)


class Actions:
    """The pending actions. Async actions become tasks on `loop`."""

    def __init__(self, loop: asyncio.AbstractEventLoop, now: Callable[[], float], failure: Failure) -> None:
        self.counts = ActionCounts()
        self._loop = loop
        self._now = now
        self._failure = failure
        self._numbers = count()
        self._pending: list[_Action] = []  # a heap
        self._tasks: list[asyncio.Task[Any]] = []  # asyncio itself only keeps weak references

    def add(self, seconds: float, function: Callable[..., object], args: tuple[Any, ...]) -> None:
        due = self._now() + max(float(seconds), 0)
        self.counts.scheduled += 1
        heapq.heappush(self._pending, _Action(due, next(self._numbers), function, args))

    def note_fault(self) -> None:
        """Count a fault if an action injected it."""
        self.counts.faults += _is_in_action.get()

    @property
    def deadline(self) -> float:
        """The time at which the next action is due."""
        return self._pending[0].due if self._pending else inf

    def run(self) -> None:
        """Run the actions that are due. If one raises an exception, stop the program."""
        # An action that reschedules itself without a delay must not keep the program from running.
        first_new_number = next(self._numbers)
        while self.deadline <= self._now() and self._pending[0].number < first_new_number:
            action = heapq.heappop(self._pending)
            action.context.run(_is_in_action.set, True)  # noqa: FBT003
            start = self._now()
            try:
                result = action.context.run(action.function, *action.args)
            except BaseException as error:  # noqa: BLE001 - raised by `simulate`
                self._failure.stop(error)
            if self._now() > start + _BLOCKED_S:
                note_leak(f"{action} kept the event loop from running while it waited. Use an `async def` action.")
            if inspect.iscoroutine(result):
                self._start_task(action, result)
            elif asyncio.isfuture(result):
                result.add_done_callback(self._check_result)
                result.add_done_callback(self._count_finished)
            else:
                self.counts.finished += 1

    def _start_task(self, action: _Action, coroutine: Coroutine[Any, Any, object]) -> None:
        def check_start() -> None:
            if self._now() > action.due + _LATE_S:
                advice = "Use a regular function as the action, or move the blocking call to asyncio.to_thread."
                self._failure.record(RuntimeError(f"{action} was late because the event loop was blocked. {advice}"))

        async def run_and_count() -> None:
            await coroutine
            self.counts.finished += 1  # A done callback would be too late if the action has just woken the test.

        self._loop.call_soon(check_start)
        task = self._loop.create_task(run_and_count(), context=action.context)
        task.add_done_callback(lambda _: coroutine.close())  # The task may be canceled before it starts.
        task.add_done_callback(self._check_result)
        self._tasks.append(task)

    def _count_finished(self, future: asyncio.Future[Any]) -> None:
        self.counts.finished += not future.cancelled()

    def _check_result(self, future: asyncio.Future[Any]) -> None:
        if not future.cancelled() and (error := future.exception()) is not None:
            self._failure.record(error)

    def finish(self) -> None:
        """Discard the remaining actions because the program has finished. Fail the run if one is overdue."""
        if self.deadline <= self._now():
            advice = "Actions run while the program waits, so wait for something after you schedule one."
            self._failure.record(RuntimeError(f"{self._pending[0]} was due but never ran. {advice}"))
        self._pending.clear()
