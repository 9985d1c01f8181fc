"""Support handlers written as generators, which query the Raft node with `outcome = yield request`."""

from collections.abc import Callable, Generator
from dataclasses import dataclass
from functools import partial, wraps
from typing import Any, cast

from raftsim.http.errors import HttpError
from raftsim.http.outcome_errors import failure_response
from raftsim.http.request_response import Computation, HandlerResult, NodeRequest
from raftsim.machine.base import Slices
from raftsim.server.requests import OK, Outcome, Request, Returns


@dataclass(frozen=True, slots=True)
class Attempt:
    """Wraps a request so that the handler receives its outcome even if it fails."""

    request: Request


Steps = Generator[Request | Attempt | Computation, Outcome, HandlerResult]


def node_handler(handler: Callable[..., Steps]) -> Callable[..., HandlerResult]:
    """Turn a generator function into a handler.

    The generator can query the node any number of times with `outcome = yield request`, and then returns its response.
    """

    @wraps(handler)
    def start(*args: Any) -> HandlerResult:
        return _next(handler(*args), None)

    return start


def result_of[T](request: Returns[T]) -> Generator[Request, Outcome, T]:
    """Send a request and return its typed value, as in `status = yield from result_of(ReadStatus())`.

    If the request fails, the handler isn't resumed, and the client gets an error response.
    """
    return request.value_of((yield cast("Request", request)))


def computed[T](work: Slices[T]) -> Generator[Computation, Outcome, T]:
    """Return the result of slow work without blocking other requests, as in `value = yield from computed(work)`.

    The first slice runs immediately, because most work needs no more. Call this only after the handler's last stale or
    blocking query, since authorization.py rechecks the token only for an unbroken series of those.
    """
    try:
        next(work)
    except StopIteration as stop:
        return cast("T", stop.value)
    result = (yield Computation(_result_or_error(work))).value
    if isinstance(result, HttpError):
        raise result
    return cast("T", result)


def _result_or_error[T](work: Slices[T]) -> Slices[T | HttpError]:
    """Return an error instead of raising it, so that it reaches the handler and the wrappers around it."""
    try:
        return (yield from work)
    except HttpError as error:
        return error


def _next(steps: Steps, outcome: Outcome | None) -> HandlerResult:
    try:
        request = steps.send(outcome)  # type: ignore[arg-type]  # None starts the generator
    except StopIteration as stop:
        result: HandlerResult = stop.value
        return result
    resume = partial(_next, steps)
    if isinstance(request, Attempt):
        return NodeRequest(request.request, resume, renders_failures=True)
    return NodeRequest(request, resume)


def render_outcome(pending: NodeRequest, outcome: Outcome) -> HandlerResult:
    """Resume a handler with the node's `outcome`, and return its next result."""
    if pending.renders_failures or outcome.kind == OK:
        return pending.render(outcome)
    return failure_response(outcome)
