"""The `attempt` step, which sends one request and accepts any outcome."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, Final, Literal

from raftsim.machine.user_errors import describe_error
from raftsim.products.facts import RAFTSIM
from raftsim.products.registry import PRODUCTS
from raftsim.raft.roles import LEARNER, REMOVE, VOTER
from raftsim.replicated.calls import Call
from raftsim.scenario.model.call_outcome import REJECTED, decoded
from raftsim.scenario.model.direct_writes import write_in_request, write_outcome
from raftsim.scenario.model.explicit_outcome import ExplicitOutcome
from raftsim.scenario.model.membership import PeerChange
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.operator_calls import Reply, remove_peer, transfer_leadership
from raftsim.scenario.model.selectors import ALL, Selector, named
from raftsim.scenario.model.variable_requests import ClientRequest, ReadVariable, WriteVariable
from raftsim.scenario.steps.basic_actions import has_no_server
from raftsim.scenario.steps.operator_actions import Operator, call_operator, product_refusal
from raftsim.scenario.steps.run_context import RunContext
from raftsim.server.requests import OK, REFUSED, UNKNOWN, Command, Outcome, Query, failure_of
from raftsim.sim.sample_requests import request_text
from raftsim.trace.sentences import printable

CHANGE_OPS: Final = {"add": LEARNER, "promote": VOTER, "demote": LEARNER, "remove": REMOVE}
TRANSFER: Final = "transfer"
_REQUEST_NAMES: Final = {WriteVariable: "write", ReadVariable: "read", Command: "command", Query: "query"}
_NOT_WAITING: Final = "not waiting for the response"
_MAX_LABEL: Final = 60  # characters of a request to show in the output


@dataclass(frozen=True, slots=True)
class AttemptRequest:
    """Send a read, a write, a command, or a query. If the request is a `call`, its response is decoded."""

    request: ClientRequest
    via: Selector
    within_s: float
    call: Call[Any] | None = None
    wait: bool = True

    async def execute(self, context: RunContext) -> None:
        if self.wait or has_no_server(context, self.via):
            await self.send(context)
            return
        name = context.find(self.via)[0]
        context.on_unawaited(_REQUEST_NAMES[type(self.request)], context.submit(name, self.request))
        self._record(context, name, Outcome(UNKNOWN, reason=_NOT_WAITING))

    async def send(self, context: RunContext) -> Outcome:
        if has_no_server(context, self.via):
            outcome = Outcome(REFUSED, reason="no servers are running")
            _report(context, self._label()[:_MAX_LABEL], outcome.kind, outcome.reason)
            return finish_attempt(context, self.request, outcome)
        name = context.find(self.via)[0]
        ticket = context.submit(name, self.request)
        await context.wait(lambda _: ticket.outcome is not None, self.within_s)
        if ticket.outcome is None:
            context.target.meter.give_up(ticket)
        context.view()  # Raises InvariantBroken if an invariant was violated.
        outcome = ticket.outcome or Outcome(UNKNOWN, reason=f"no response within {self.within_s:g} s")
        return finish_attempt(context, self.request, self._record(context, name, outcome))

    def _record(self, context: RunContext, server: str, outcome: Outcome) -> Outcome:
        """Record and print an outcome, and return it with its value decoded."""
        write = write_in_request(self.request) if context.target.samples is None else None
        if write and (kind := write_outcome(write, outcome)):
            context.record_write(write, kind)
        elif isinstance(self.request, Command):
            context.report.writes[outcome.kind] += 1
        if self.call is not None:
            outcome = decoded(self.call, outcome)
        label = f"delete {write.path}" if write and write.value is None else self._label()
        _report(context, f"{label[:_MAX_LABEL]} via {server}", outcome.kind, outcome.reason)
        return outcome

    def _label(self) -> str:
        match self.request:
            case WriteVariable(path, value):
                return f"write {path}={value}"
            case ReadVariable(path):
                return f"read {path}"
            case Command():
                return f"command {request_text(self.request.data)}"
            case Query(("get", _, path), stale, after) if stale or after is not None:
                return f"{'stale ' if stale else ''}read {path}{'' if after is None else f' after index {after}'}"
            case Query():
                return f"query {self.request.query}"


@dataclass(frozen=True, slots=True)
class AttemptWatch:
    """Send a blocking query that waits for a change after the state that its server has now."""

    attempt: AttemptRequest

    async def execute(self, context: RunContext) -> None:
        attempt = self.attempt
        assert isinstance(attempt.request, Query)
        if has_no_server(context, attempt.via):
            await attempt.execute(context)
            return
        name = context.find(attempt.via)[0]
        status = context.view().statuses[name]
        index = 0 if status is None else status["applied_index"] + status.get("index_offset", 0)
        await replace(attempt, request=replace(attempt.request, after=index), via=named(name)).execute(context)


@dataclass(frozen=True, slots=True)
class AttemptOperator:
    """Send a request to the operator API."""

    request: Operator
    wait: bool

    async def execute(self, context: RunContext) -> None:
        request = self.request
        name = context.find(request.server)[0]
        reply = await call_operator(context, name, request, wait=self.wait)
        if reply is None:
            reason = f"no response within {context.limit(request.within_s)}" if self.wait else _NOT_WAITING
            reply = _no_reply(UNKNOWN, reason)
        reason = "" if reply.outcome == OK else reply.body[:_MAX_LABEL]
        _report(context, f"{request.text} via {name}", reply.outcome, reason)
        if self.wait:
            context.on_attempt("operator", reply.outcome, reason)


def finish_attempt(context: RunContext, request: ClientRequest, outcome: Outcome) -> Outcome:
    """Count a request's outcome, and return it in the form that a test receives."""
    context.on_attempt(_REQUEST_NAMES[type(request)], *result_and_reason(outcome))
    return ExplicitOutcome.of(outcome)


def result_and_reason(outcome: Outcome) -> tuple[str, str]:
    if outcome.ok:
        return OK, ""
    if outcome.reason == REJECTED:
        return REJECTED, describe_error(outcome.detail)
    failure = failure_of(outcome)
    return failure.kind, failure.reason


@dataclass(frozen=True, slots=True)
class AttemptChange:
    """Request a change, which is TRANSFER or a key of `CHANGE_OPS`. `new_servers` are started first."""

    change: str
    server: Selector
    via: Selector
    within_s: float
    wait: bool = True
    new_servers: tuple[str, ...] = ()

    async def execute(self, context: RunContext) -> None:
        await self.send(context)

    async def send(self, context: RunContext) -> PeerChange:
        for name in self.new_servers:
            context.target.faults.add(name, None, None)
            context.joined(name)
        deadline = context.target.now() + self.within_s * context.target.slack
        if self.wait:
            await _wait_until(context, lambda view: bool(self.via.find(view)), deadline)
        view = context.view()
        servers = self._select(view, context)
        via = self.via.find(view)
        if via and servers:
            reply = await self._request(context, via[0], servers, deadline)
        else:
            unmatched = self.server if via else self.via
            reply = _no_reply(REFUSED, f"'{unmatched.text}' doesn't match any server")
        kind = reply.outcome
        if kind == REFUSED and self.new_servers and _is_product(context):
            kind = UNKNOWN  # Most products add a running server without being asked.
        result = PeerChange(kind, ", ".join(servers), "" if kind == OK else reply.body)
        _report(context, f"{self.change} {result.server or self.server.text}", kind, result.reason)
        if self.wait:
            context.on_attempt(self.change, kind, result.reason)
        return result

    def _select(self, view: ObservedState, context: RunContext) -> tuple[str, ...]:
        servers = self.server.find(view)
        if self.change == "promote" and self.server is ALL:
            return tuple(name for name in servers if view.membership(context.target.ids[name]) == LEARNER)
        return servers

    async def _request(self, context: RunContext, via: str, servers: tuple[str, ...], deadline: float) -> Reply:
        target = context.target
        op = CHANGE_OPS.get(self.change, TRANSFER)
        ids = [target.ids[name] for name in servers]
        if reason := self._refusal(context, servers):
            return _no_reply(REFUSED, reason)
        if self.wait and op == VOTER:  # The leader refuses to promote a server that's behind.
            halfway = (target.now() + deadline) / 2
            await _wait_until(context, lambda view: all(map(view.is_caught_up, ids)), halfway)
        if op == TRANSFER:
            call = transfer_leadership(ids[0])
        elif op == REMOVE and len(ids) == 1:
            call = remove_peer(ids[0])
        else:
            call = context.prepare_change(tuple((op, name) for name in servers))
        ticket = target.call(via, call)
        context.attempted_changes = [other for other in (*context.attempted_changes, ticket) if other.reply is None]
        if not self.wait:
            return _no_reply(UNKNOWN, _NOT_WAITING)
        await _wait_until(context, lambda _: ticket.reply is not None, deadline)
        target.discard_statuses()
        return ticket.reply or _no_reply(UNKNOWN, f"no response within {context.limit(self.within_s)}")

    def _refusal(self, context: RunContext, servers: tuple[str, ...]) -> str:
        """Return why the request mustn't be sent, or "" if it can be."""
        if self.change == TRANSFER:
            return "a transfer needs exactly one server" if len(servers) > 1 else ""
        if len(servers) > 1 and _is_product(context):
            return f"{context.product.title} changes one member at a time"
        changes = tuple((CHANGE_OPS[self.change], name) for name in servers)
        return product_refusal(context, changes)


def _is_product(context: RunContext) -> bool:
    return context.product.title != PRODUCTS[RAFTSIM].title


def _no_reply(outcome: Literal["refused", "unknown"], reason: str) -> Reply:
    return Reply(0, reason.encode(), outcome)


async def _wait_until(context: RunContext, holds: Callable[[ObservedState], bool], deadline: float) -> None:
    await context.spend(holds, max(0.0, deadline - context.target.now()))


def _report(context: RunContext, label: str, kind: str, reason: str) -> None:
    result = f"{kind}: {reason}" if reason else kind
    context.say(printable(f"attempt {label}  {result}"), verb="attempt")
