"""Run a handler and its node requests as callbacks, which cost less than waking the request's task for each step."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from raftsim.http.client_connection import ClientConnection
from raftsim.http.node_requests import render_outcome
from raftsim.http.request_response import Computation, HandlerResult, NodeRequest
from raftsim.http.server_interface import AgentView
from raftsim.network.turn_budget import TurnBudget
from raftsim.server.requests import Outcome, Request


@dataclass(slots=True)
class Resume:
    """Tells the request's task to continue with a new run of `handler`."""

    handler: Callable[[], HandlerResult]


class HandlerRun[T]:
    """Alternates between a handler and the node, until the handler returns a response or needs a Computation.

    Creating a run starts it. `handler` starts or resumes the request's handler, whose last result is converted by
    `finish` and resolves the future `result`. Canceling that future abandons the remaining steps.

    In a `burst`, every step joins the end of the budget's queue, so requests that arrive together take each step as a
    batch. Otherwise, the run starts immediately, and the node's outcome ends it with Resume. The task can then respond
    in the very next iteration of the event loop.
    """

    def __init__(
        self,
        handler: Callable[[], HandlerResult],
        finish: Callable[[HandlerResult], T],
        agent: AgentView,
        budget: TurnBudget,
        connection: ClientConnection,
        burst: bool,
    ) -> None:
        self.result: asyncio.Future[T | Resume] = connection.loop.create_future()
        self._handler = handler
        self._finish = finish
        self._agent = agent
        self._budget = budget
        self._connection = connection
        self._burst = burst
        self._awaited: NodeRequest | None = None
        if burst:
            budget.call_soon(self.result, self._advance)
        else:
            budget.call(self.result, self._advance)

    def _advance(self) -> None:
        result = self._handler()
        if isinstance(result, NodeRequest) and not isinstance(result.request, Computation):
            self._budget.call_soon(self.result, partial(self._submit, result, result.request))
        else:
            self.result.set_result(self._finish(result))

    def _submit(self, pending: NodeRequest, request: Request) -> None:
        self._awaited = pending
        on_outcome = partial(self._on_outcome, pending)
        self._agent.client_request(request, on_outcome)
        # Let a blocking query end early if the client disconnects.
        self._connection.when_half_closed(partial(self._agent.clients_gone, [on_outcome]))

    def _on_outcome(self, pending: NodeRequest, outcome: Outcome) -> None:
        """Schedule the handler. It can't run yet, because the node is in the middle of a turn."""
        if pending is not self._awaited or self.result.done():  # A stopping server may report a second outcome.
            return
        self._awaited = None
        self._handler = partial(render_outcome, pending, outcome)
        if self._burst:
            self._budget.call_soon(self.result, self._advance)
        else:
            self.result.set_result(Resume(self._handler))
