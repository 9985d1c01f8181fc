"""The actions that the web UI can request.

Each action takes a JSON object. It returns a JSON object, a trace, or a future that resolves to either.
"""

from collections.abc import Callable, Generator
from concurrent.futures import Future
from functools import partial
from typing import IO, Any, Final

from raftsim.base.errors import NoEffect, Refused
from raftsim.web.cluster_control import Clock, LatestVerdict, LocalRepairs, StepRunner, TimeTravel
from raftsim.web.next_step import NextSteps

ActionResult = dict[str, Any] | IO[bytes]
Action = Callable[[dict[str, Any]], ActionResult | Future[ActionResult]]  # the call or its future may raise Refused
Work = Generator[Future[Any], None, dict[str, Any]]  # yields each future that it needs to wait for

LIST_ACTIONS: Final = "actions"  # the only read-only action


def page_actions(
    runner: StepRunner | None,
    clock: Clock | None,
    past: TimeTravel | None,
    search: Action | None,
    verdict: LatestVerdict = lambda: None,
    repairs: LocalRepairs | None = None,
) -> dict[str, Action]:
    """Return the available actions, keyed by request path."""
    actions: dict[str, Action] = {}
    if search is not None:
        actions["search"] = search
    if clock is not None:
        actions["time"] = partial(_control_clock, clock)
    if runner is not None:
        actions[LIST_ACTIONS] = lambda _: _list_actions(runner, clock)
        actions["do"] = lambda request: _drive(_do(runner, request))
        next_steps = NextSteps(runner, verdict, repairs)
        actions["next"] = lambda request: _drive(_next(runner, next_steps.run(request)))
        if clock is not None and past is not None:
            actions["back"] = lambda request: _drive(_go_back(past, runner, clock, request))
    return actions


def _drive(work: Work) -> Future[ActionResult]:
    """Return a future for the result of `work`.

    Each time a future that `work` yielded completes, `work` resumes in the thread that completed it.
    """
    result: Future[ActionResult] = Future()
    result.set_running_or_notify_cancel()  # steps can't be canceled once they've started

    def resume(_: object = None) -> None:
        try:
            next(work).add_done_callback(resume)
        except StopIteration as stop:
            result.set_result(stop.value)
        except Exception as error:  # noqa: BLE001 - the result raises it
            result.set_exception(error)

    resume()
    return result


def _list_actions(runner: StepRunner, clock: Clock | None) -> dict[str, Any]:
    """Return the steps that `runner` supports, its current state, and the clock speed."""
    speed = {} if clock is None else {"speed": clock.speed}
    return {"steps": list(runner.steps), **_recorded_state(runner), **speed}


def _recorded_state(runner: StepRunner) -> dict[str, Any]:
    """Return the recorded steps and the held messages."""
    return {"script": runner.script, "holds": runner.holds}


def _do(runner: StepRunner, request: dict[str, Any]) -> Work:
    """Run one step, such as `{"crash": "n1"}`, or a batch, `{"steps": [...]}`.

    Sending steps as a batch keeps a slow browser from adding delays between them.
    """
    steps = request.get("steps", [request])
    if not isinstance(steps, list) or not all(isinstance(step, dict) for step in steps):
        raise Refused("steps must be a list of steps")
    descriptions: list[str] = []
    ineffective: list[str] = []
    for step in steps:
        outcome = runner.do(step, follows=bool(descriptions))
        yield outcome
        try:
            descriptions.append(outcome.result())
        except NoEffect as reason:
            ineffective.append(f"No effect: {reason}")
        except Refused as error:
            if not descriptions:
                raise
            return {"error": str(error), **_recorded_state(runner)}
    sentences = filter(None, (", ".join(descriptions), *ineffective))
    return {"told": ". ".join(sentences), **({"no_effect": True} if ineffective else {}), **_recorded_state(runner)}


def _next(runner: StepRunner, work: Work) -> Work:
    result = yield from work
    return {**result, **_recorded_state(runner)}


def _control_clock(clock: Clock, request: dict[str, Any]) -> dict[str, Any]:
    """Change the clock's speed or advance a stopped clock.

    `{"speed": 0.1}` sets the speed. `{"step_ms": 10}` advances the clock by 10 ms, and `{"step": "event"}` advances it
    to the next event.
    """
    speed = request.get("speed")
    step_ms = request.get("step_ms")
    try:
        if isinstance(speed, int | float):
            clock.set(speed)
        elif isinstance(step_ms, int | float):
            clock.step(step_ms / 1000)
        elif request == {"step": "event"}:
            clock.step()
        else:
            raise Refused('invalid clock request: expected {"speed": 0.1}, {"step_ms": 10}, or {"step": "event"}')
    except (ValueError, OverflowError) as error:
        raise Refused(str(error)) from None
    return {"speed": clock.speed}


def _go_back(past: TimeTravel, runner: StepRunner, clock: Clock, request: dict[str, Any]) -> Work:
    """Rewind the cluster or undo the last user action.

    `{"time": 1.5, "nth": 1}` rewinds to the first event at 1.5 s. Add `"otherwise": true` to continue with different
    random numbers. `{"undo": "deed"}` undoes the last action.
    """
    time = request.get("time")
    nth = request.get("nth")
    otherwise = request.get("otherwise", False)
    if isinstance(time, int | float) and isinstance(nth, int):
        try:
            outcome = past.go_back(float(time), nth, otherwise=otherwise is True)
        except OverflowError as error:
            raise Refused(str(error)) from None
    elif request == {"undo": "deed"}:
        outcome = past.undo()
    else:
        raise Refused('invalid rewind request: expected {"time": 1.5, "nth": 1} or {"undo": "deed"}')
    yield outcome
    return {"told": outcome.result(), **_recorded_state(runner), "speed": clock.speed}
