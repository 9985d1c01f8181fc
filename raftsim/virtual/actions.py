"""The actions that a test schedules with `after`.

They don't use the timers of the program's event loop, because those can't fire while a blocking client holds the loop.
"""

import asyncio
import heapq
import inspect
from collections.abc import Callable, Collection, Coroutine, Sequence
from contextvars import Context, ContextVar, copy_context
from dataclasses import dataclass, field
from functools import partial, wraps
from itertools import count
from math import inf
from typing import Any, Final

from raftsim.virtual.call_stacks import caller_location
from raftsim.virtual.failure import Failure
from raftsim.virtual.isolation import note_leak
from raftsim.virtual.repairs import DISRUPTIVE_REPAIRS

_LATE_S: Final = 0.001  # An async action may start this late, because a busy event loop consumes virtual time.
_BLOCKED_S: Final = 0.1  # An action may block for long enough to send a few requests.
_USE_A_THREAD: Final = "Use a regular function as the action, or move the blocking call to asyncio.to_thread."

_current_action: Final[ContextVar[_Action | None]] = ContextVar("current_action", default=None)


@dataclass(order=True)
class _Action:
    due: float
    number: int
    function: Callable[..., object]
    args: tuple[Any, ...]
    location: str  # the program's line that scheduled the action
    context: Context = field(default_factory=copy_context)
    woke_late: bool = False  # whether a blocking call delayed one of the action's timers

    @property
    def name(self) -> str:
        function = self.function.func if isinstance(self.function, partial) else self.function
        return getattr(function, "__name__", type(function).__name__)

    @property
    def label(self) -> str:
        """A description that identifies the action across seeds."""
        return f"{self.name} ({self.location})"

    def __str__(self) -> str:
        return f"the action {self.name}, which after() scheduled for {self.due:.3f} s,"


@dataclass
class ActionRecord:
    """What one run's actions did. Actions are identified by label, and faults by the cluster's method name."""

    scheduled: dict[str, Collection[str]] = field(default_factory=dict)  # the faults that each action would repair
    effective: set[str] = field(default_factory=set)  # An async action can inject faults without ever finishing.
    faults: set[str] = field(default_factory=set)  # injected by an action or directly


def ineffective_actions(records: Sequence[ActionRecord]) -> list[str]:
    """Return the labels of the actions that had no effect in any run.

    A test may end before it repairs a fault. Any repair of that kind is excused, even if it's for another server.
    """
    labels = {label for record in records for label in record.scheduled}
    for record in records:
        repairs = {label for label, faults in record.scheduled.items() if record.faults.intersection(faults)}
        labels -= record.effective | repairs
    return sorted(labels)


def watch_timer(callback: Callable[..., object], due: float, now: Callable[[], float]) -> Callable[..., object]:
    """Return a timer's callback. If an action is setting the timer, the callback also records whether it's late."""
    action = _current_action.get()
    if action is None:
        return callback
    latest = max(due, now()) + _LATE_S

    @wraps(callback)
    def fire(*args: object) -> None:
        action.woke_late |= now() > latest
        callback(*args)

    return fire


class Actions:
    """The pending actions. Async actions become tasks on `loop`."""

    def __init__(self, loop: asyncio.AbstractEventLoop, now: Callable[[], float], failure: Failure) -> None:
        self.record = ActionRecord()
        self._loop = loop
        self._now = now
        self._failure = failure
        self._numbers = count()
        self._pending: list[_Action] = []  # a heap
        self._tasks: list[asyncio.Task[Any]] = []  # asyncio itself only keeps weak references

    def add(
        self, seconds: float, function: Callable[..., object], args: tuple[Any, ...], repaired_faults: Collection[str]
    ) -> None:
        due = self._now() + max(float(seconds), 0)
        parent = _current_action.get()
        location = caller_location() or (parent.location if parent else "unknown line")
        action = _Action(due, next(self._numbers), function, args, location)
        self.record.scheduled[action.label] = repaired_faults
        heapq.heappush(self._pending, action)

    def note_call(self, method: str, repaired_faults: Collection[str]) -> None:
        """Record that a cluster's method injected or repaired a fault, and credit it to the current action."""
        is_repair = not self.record.faults.isdisjoint(repaired_faults)
        if not is_repair:
            if repaired_faults and method not in DISRUPTIVE_REPAIRS:
                return  # There was nothing to repair.
            self.record.faults.add(method)
        if (action := _current_action.get()) is None:
            return
        self._note_effect(action)
        if action.woke_late and not is_repair:
            note_leak(f"a blocking call delayed the action {action.label} before it injected a fault. {_USE_A_THREAD}")

    def _note_effect(self, action: _Action) -> None:
        self.record.effective.add(action.label)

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
            action.context.run(_current_action.set, action)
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
                result.add_done_callback(partial(self._note_finished, action))
            else:
                self._note_effect(action)

    def _start_task(self, action: _Action, coroutine: Coroutine[Any, Any, object]) -> None:
        def check_start() -> None:
            if self._now() > action.due + _LATE_S:
                message = f"{action} was late because the event loop was blocked. {_USE_A_THREAD}"
                self._failure.record(RuntimeError(message))

        async def run_and_record() -> None:
            await coroutine
            self._note_effect(action)  # A done callback would be too late if the action has just woken the test.

        self._loop.call_soon(check_start)
        task = self._loop.create_task(run_and_record(), context=action.context)
        task.add_done_callback(lambda _: coroutine.close())  # The task may be canceled before it starts.
        task.add_done_callback(self._check_result)
        self._tasks.append(task)

    def _note_finished(self, action: _Action, future: asyncio.Future[Any]) -> None:
        if not future.cancelled():
            self._note_effect(action)

    def _check_result(self, future: asyncio.Future[Any]) -> None:
        if not future.cancelled() and (error := future.exception()) is not None:
            self._failure.record(error)

    def finish(self) -> None:
        """Discard the remaining actions because the program has finished. Fail the run if one is overdue."""
        if self.deadline <= self._now():
            advice = "Actions run while the program waits, so wait for something after you schedule one."
            self._failure.record(RuntimeError(f"{self._pending[0]} was due but never ran. {advice}"))
        self._pending.clear()
