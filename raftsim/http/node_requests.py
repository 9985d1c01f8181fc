"""Lets a handler send requests to the Raft node, written as a generator: `outcome = yield request`."""

from __future__ import annotations

from collections.abc import Callable, Generator
from dataclasses import dataclass
from functools import partial, wraps
from typing import Any

from raftsim.http.outcome_errors import failure
from raftsim.http.request_response import Answer, NodeRequest
from raftsim.server import requests
from raftsim.server.requests import OK, Outcome, Request


@dataclass(frozen=True, slots=True)
class Attempt:
    """A request whose handler gets every outcome, failures too."""

    request: Request


@dataclass(frozen=True, slots=True)
class Newer:
    """A request that earlier releases do not know, and the one to send while the cluster has such servers."""

    request: Request
    older: Request


Steps = Generator[Request | Attempt | Newer, Outcome, Answer]


def asks(handler: Callable[..., Steps]) -> Callable[..., Answer]:
    """Lets a handler ask the node with `outcome = yield request`, as often as it needs, and return its response."""

    @wraps(handler)
    def begin(*args: Any) -> Answer:
        return _next(handler(*args), None)

    return begin


def _next(steps: Steps, outcome: Outcome | None) -> Answer:
    try:
        asked = steps.send(outcome)  # type: ignore[arg-type]  # None begins a generator
    except StopIteration as end:
        answer: Answer = end.value
        return answer
    resume = partial(_next, steps)
    if isinstance(asked, Attempt):
        return NodeRequest(asked.request, resume, renders_failures=True)
    if isinstance(asked, Newer):
        return NodeRequest(asked.request, resume, older=asked.older)
    return NodeRequest(asked, resume)


def rendered(asked: NodeRequest, outcome: Outcome) -> Answer:
    """The next answer to an HTTP request after the node answered with `outcome`."""
    if asked.older is not None and outcome.reason == requests.TOO_OLD:
        return NodeRequest(asked.older, asked.render)
    if asked.renders_failures or outcome.kind == OK:
        return asked.render(outcome)
    return failure(outcome)
