"""The actions that the page can request. Each takes a JSON object and returns one, the trace of a run, or a future of
these.
"""

from __future__ import annotations

from collections.abc import Callable, Generator
from concurrent.futures import Future
from functools import partial
from typing import IO, Any, Final

from raftsim.base.errors import Refused
from raftsim.web.cluster_control import Clock, StepRunner, TimeTravel

Answer = dict[str, Any] | IO[bytes]
Action = Callable[[dict[str, Any]], Answer | Future[Answer]]  # it or its future raises Refused
Work = Generator[Future[str], None, dict[str, Any]]  # yields each future that it waits for

OFFER: Final = "actions"  # changes nothing


def page_actions(
    runner: StepRunner | None, clock: Clock | None, past: TimeTravel | None, search: Action | None
) -> dict[str, Action]:
    """The available actions by the path that the page requests."""
    actions: dict[str, Action] = {}
    if search is not None:
        actions["search"] = search
    if clock is not None:
        actions["time"] = partial(_pass_time, clock)
    if runner is not None:
        actions[OFFER] = lambda _: _offer(runner, clock)
        actions["do"] = lambda wish: _result(_do(runner, wish))
        if clock is not None and past is not None:
            actions["back"] = lambda wish: _result(_go_back(past, runner, clock, wish))
    return actions


def _result(work: Work) -> Future[Answer]:
    """The result of `work`, which goes on in the threads that complete its futures."""
    result: Future[Answer] = Future()
    result.set_running_or_notify_cancel()  # steps that have begun cannot be cancelled

    def go_on(_: object = None) -> None:
        try:
            next(work).add_done_callback(go_on)
        except StopIteration as end:
            result.set_result(end.value)
        except Exception as error:  # noqa: BLE001 - the result raises it
            result.set_exception(error)

    go_on()
    return result


def _offer(runner: StepRunner, clock: Clock | None) -> dict[str, Any]:
    """The steps that `runner` supports, its state, and the speed of the clock."""
    speed = {} if clock is None else {"speed": clock.speed}
    return {"steps": list(runner.steps), **_so_far(runner), **speed}


def _so_far(runner: StepRunner) -> dict[str, Any]:
    """The recorded steps, and the messages that are held back."""
    return {"script": runner.script, "holds": runner.holds}


def _do(runner: StepRunner, wish: dict[str, Any]) -> Work:
    """Run a step such as `{"crash": "n1"}`, or several with `{"steps": [...]}`, which a slow page does not delay."""
    steps = wish.get("steps", [wish])
    if not isinstance(steps, list) or not all(isinstance(step, dict) for step in steps):
        raise Refused("steps must be a list of steps")
    told: list[str] = []
    for step in steps:
        sentence = runner.do(step, follows=bool(told))
        yield sentence
        try:
            told.append(sentence.result())
        except Refused as refused:
            if not told:
                raise
            return {"error": str(refused), **_so_far(runner)}
    return {"told": ", ".join(told), **_so_far(runner)}


def _pass_time(clock: Clock, wish: dict[str, Any]) -> dict[str, Any]:
    """Set the speed with `{"speed": 0.1}`. Advance a stopped clock with `{"step_ms": 10}`, or to the next event with
    `{"step": "event"}`.
    """
    speed = wish.get("speed")
    step_ms = wish.get("step_ms")
    try:
        if isinstance(speed, int | float):
            clock.set(speed)
        elif isinstance(step_ms, int | float):
            clock.step(step_ms / 1000)
        elif wish == {"step": "event"}:
            clock.step()
        else:
            raise Refused('time takes {"speed": 0.1}, {"step_ms": 10} or {"step": "event"}')
    except (ValueError, OverflowError) as error:
        raise Refused(str(error)) from None
    return {"speed": clock.speed}


def _go_back(past: TimeTravel, runner: StepRunner, clock: Clock, wish: dict[str, Any]) -> Work:
    """Go back to the first event at a time with `{"time": 1.5, "nth": 1}`, or undo the last act with `{"undo":
    "deed"}`. With `"otherwise": true` the future gets other random numbers.
    """
    time = wish.get("time")
    nth = wish.get("nth")
    otherwise = wish.get("otherwise", False)
    if isinstance(time, int | float) and isinstance(nth, int):
        try:
            told = past.go_back(float(time), nth, otherwise=otherwise is True)
        except OverflowError as error:
            raise Refused(str(error)) from None
    elif wish == {"undo": "deed"}:
        told = past.undo()
    else:
        raise Refused('the past takes {"time": 1.5, "nth": 1} or {"undo": "deed"}')
    yield told
    return {"told": told.result(), **_so_far(runner), "speed": clock.speed}
