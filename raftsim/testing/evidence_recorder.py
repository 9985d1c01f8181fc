"""Records the evidence of one simulated cluster."""

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from raftsim.raft.roles import LEADER
from raftsim.scenario.model.effect_monitor import Watch
from raftsim.scenario.model.scenario_model import Step
from raftsim.scenario.model.target import Ticket
from raftsim.scenario.steps.attempts import result_and_reason
from raftsim.scenario.steps.basic_actions import Put
from raftsim.scenario.steps.fault_actions import Hold, InterceptStep, LinkStep, PartitionStep, StopStep
from raftsim.scenario.steps.inject_and_repair import InjectFault
from raftsim.scenario.steps.put_and_get import Batch
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.server.requests import OK, UNKNOWN, Outcome
from raftsim.testing.evidence import CHECK, FAULT, NO_EFFECT, REQUEST, STEP, Action, Evidence
from raftsim.trace.events import RESTORE, ROLE, SNAPSHOT, Event


class EventCounts:
    """An observer. Polling the servers' statuses would miss events."""

    def __init__(self) -> None:
        self.counts = Counter({"election": 0, "removal": 0, "snapshot": 0, "snapshot load": 0})

    def __call__(self, event: Event) -> None:
        kind = event.kind
        if kind == SNAPSHOT:
            self.counts["snapshot"] += 1
        elif kind == RESTORE:
            self.counts["snapshot load"] += 1
        elif kind == ROLE and event.subject.role == LEADER:
            self.counts["election"] += 1


class EvidenceRecorder:
    """Attributes each request and step to `source`, which is the rule that's running."""

    def __init__(self, context: RunContext) -> None:
        self.source = "test"
        self.evidence = Evidence(examples=1)
        self._context = context
        self._is_generated = False
        # These results are only known at the end.
        self._faults: list[tuple[Action, list[Watch]]] = [
            (Action("head", FAULT, "background"), [watch]) for watch in context.background
        ]
        self._batches: list[tuple[Action, Batch]] = []
        self._required_checks: dict[Action, str] = {}
        self._unawaited: list[tuple[Action, Ticket]] = []
        context.on_attempt = self._add_request
        context.on_unawaited = lambda name, ticket: self._unawaited.append((self._named(REQUEST, name), ticket))

    @contextmanager
    def attributing_to(self, source: str) -> Iterator[None]:
        outer, self.source = self.source, source
        try:
            yield
        finally:
            self.source = outer

    @contextmanager
    def marking_generated(self, is_generated: bool) -> Iterator[None]:
        """Record whether the block's step came from one of raftsim's strategies."""
        outer, self._is_generated = self._is_generated, is_generated
        try:
            yield
        finally:
            self._is_generated = outer

    def _add_request(self, name: str, result: str, reason: str) -> None:
        self.evidence.actions[self._named(REQUEST, name)].add(result, reason)

    def add_clients_request(self, name: str, ticket: Ticket) -> None:
        """Count a request of the test's own client, which may overlap with a generated step."""
        self._unawaited.append((Action(self.source, REQUEST, f"the client's {name}"), ticket))

    def add_step(self, name: str, problem: str) -> None:
        """Count a step, which had no effect if there's a `problem`."""
        self.evidence.actions[self._named(STEP, name)].add(NO_EFFECT if problem else OK, problem)

    def require_check(self, source: str, name: str, reason: str) -> None:
        """Count a check as skipped for `reason`, unless `add_check` follows."""
        self._required_checks[Action(source, CHECK, name)] = reason

    def add_check(self, source: str, name: str) -> None:
        self.evidence.actions[Action(source, CHECK, name)].add(OK)

    @contextmanager
    def running(self, step: Step) -> Iterator[None]:
        context, action = self._context, self._action(step)
        watches, rows, skipped = set(context.effects.watches), set(context.fault_table.rows), len(context.vacuous)
        try:
            yield
        except Ended as end:
            self.evidence.actions[action].add(NO_EFFECT, end.problem)
            raise
        if isinstance(step.action, Put):
            self._batches.append((self._named(REQUEST, "write"), context.batches[-1]))
        if new_watches := [watch for watch in context.effects.watches if watch not in watches]:
            self._faults.append((action, new_watches))
        elif action.kind == FAULT and rows.issuperset(context.fault_table.rows):
            self.evidence.actions[action].add(NO_EFFECT, "; ".join(context.vacuous[skipped:]))
        else:
            self.evidence.actions[action].add(OK)

    def _action(self, step: Step) -> Action:
        match step.action:
            case InjectFault(kind=kind, server=server):
                return self._named(FAULT, kind.name, server.text)
            case Hold() | InterceptStep() | LinkStep() | PartitionStep() | StopStep():
                return self._named(FAULT, step.verb)
            case _:
                return self._named(STEP, step.verb)

    def _named(self, kind: str, name: str, target: str = "") -> Action:
        return Action(self.source, kind, name, target, self._is_generated)

    def total(self) -> Evidence:
        """Return the evidence so far, including the effects of active faults."""
        evidence = Evidence()
        evidence.merge(self.evidence)
        context, actions = self._context, evidence.actions
        for action, watches in self._faults:
            took_effect = any(watch.count() for watch in watches)
            actions[action].add(OK if took_effect else NO_EFFECT, watches[0].effect.no_effect_reason)
        for action, ticket in self._unawaited:
            actions[action].add(*result_and_reason(ticket.outcome or Outcome(UNKNOWN, reason="no response")))
        for action, batch in self._batches:
            for result in batch.counts().elements():
                actions[action].add(result, ", ".join(sorted(batch.failures)))
        for name, results in context.server_groups.history.client_results.items():
            action = Action("head", STEP, f"client {name}")
            actions[action].add(OK if results.acked(0.0) else NO_EFFECT, "no operation was acknowledged")
        for action, reason in self._required_checks.items():
            if action not in actions:
                actions[action].add(NO_EFFECT, reason)
        if (reference := context.target.reference) is not None:
            evidence.notes |= reference.refusals | reference.notes()
        evidence.events["removal"] = context.removal_count
        return evidence
