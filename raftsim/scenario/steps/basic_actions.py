"""Basic steps: wait, check, write, read, and restart servers. Each step's `execute` method runs it."""

from collections.abc import Callable
from dataclasses import dataclass

from raftsim.faults.kinds.processes import Outage
from raftsim.raft.roles import LEARNER, REMOVE
from raftsim.scenario.model.conditions import Condition
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.selectors import ANY, Selector
from raftsim.scenario.model.target import Ticket
from raftsim.scenario.model.variable_requests import ClientRequest, WriteVariable
from raftsim.scenario.steps.graceful_stop import stop_server
from raftsim.scenario.steps.put_and_get import PATH, Reads, describe_writes, numbered_writes
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import INVALID, LIVENESS
from raftsim.scenario.steps.server_step import ServerStep
from raftsim.server.faults.message_match import Comparison
from raftsim.server.requests import OK


@dataclass(frozen=True, slots=True)
class Until:
    condition: Condition
    within_s: float
    bind: str | None

    async def execute(self, context: RunContext) -> None:
        if not await context.wait(self.condition.holds, self.within_s):
            mismatches = self.condition.mismatches(context.last_view)  # A new poll might satisfy the condition.
            raise context.timed_out(
                f"until {self.condition.text} timed out after {context.limit(self.within_s)}{mismatches}",
                self.within_s,
                context.advisor().on_condition(self.condition, waited=True),
            )
        context.report.expectations += 1
        suffix = ""
        if self.bind is not None:
            # This isn't always the leader with the highest term, because the condition may exclude servers that still
            # claim leadership.
            leader = self.condition.leader(context.view())
            suffix = f": {leader}" + context.bind(self.bind, (leader,))
        context.say(f"until {self.condition.text}  ok{suffix}", verb="until")


@dataclass(frozen=True, slots=True)
class Run:
    for_s: float
    throughout: tuple[Condition, ...]

    async def execute(self, context: RunContext) -> None:
        view = context.view()
        throughout = []
        for condition in self.throughout:
            pinned = condition.pinned(view)
            if pinned is None:
                raise Ended(
                    INVALID,
                    f"the 'throughout' condition {condition.text} has no initial value to compare against",
                    state=view.describe(),
                )
            throughout.append(pinned)
        context.say(f"run {self.for_s:g} s", verb="run")
        failed: list[Condition] = []

        def any_failed(view: ObservedState) -> bool:
            failed[:] = [condition for condition in throughout if not condition.holds(view)]
            return bool(failed)

        if await context.spend(any_failed if throughout else lambda _: False, self.for_s):
            mismatches = failed[0].mismatches(context.last_view)
            raise context.violated(f"throughout {failed[0].text} no longer holds{mismatches}")
        context.report.expectations += len(throughout)
        for condition in throughout:
            context.say(f"throughout {condition.text}  ok", verb="throughout")


@dataclass(frozen=True, slots=True)
class Check:
    conditions: tuple[Condition, ...]

    async def execute(self, context: RunContext) -> None:
        await expect(context, self.conditions, "check")


async def expect(context: RunContext, conditions: tuple[Condition, ...], keyword: str) -> None:
    """Check the conditions in order, and raise Ended at the first one that doesn't hold.

    `keyword` is `check` or `expect`, and is used in messages.
    """
    context.check_commands()
    for condition in conditions:
        context.report.line = condition.line
        if not condition.holds(context.view()):
            raise context.violated(
                f"{keyword} {condition.text} does not hold{condition.mismatches(context.last_view)}",
                advice=context.advisor().on_condition(condition, waited=False),
            )
        for final_check in condition.final_checks:
            await final_check.execute(context)
            context.target.discard_statuses()  # The check may have sent a request that changed the cluster.
        context.report.expectations += 1
        context.say(f"{keyword} {condition.text}  ok", verb=keyword)


@dataclass(frozen=True, slots=True)
class Restart:
    server: Selector
    within_s: float
    starts: bool  # if False, the server must fail to start or exit soon after, because of its disk
    peer_protocol: int | None  # the peer protocol version to restart with, or None to keep the current version
    stops_first: bool = False  # whether to stop the selected servers if they're all running

    async def execute(self, context: RunContext) -> None:
        selected = context.find(self.server)
        if self.stops_first and all(map(context.target.is_up, selected)):
            for name in selected:
                await stop_server(context, name)
        servers = tuple(name for name in selected if not context.target.is_up(name))
        if not servers:
            context.no_effect(f"restart {self.server.text}: no selected server is down")
            context.announce("restart", self.server.text, selected)
            return
        for name in servers:
            context.failed_starts.pop(name, None)  # This step checks the result itself.
        with context.fault_table.timer(None):
            if self.peer_protocol is None:
                context.target.restart(*servers)
            else:
                for name in servers:
                    context.target.faults.set_peer_protocol(name, self.peer_protocol)
                    context.target.restart(name)
        if self.starts:
            for name in servers:
                context.fault_table.forget(context.fault_table.of(Outage, name))

        def all_exited(_: ObservedState) -> bool:
            return not any(context.target.is_up(name) for name in servers)

        if not self.starts and not await context.wait(all_exited, self.within_s):
            raise context.violated(f"restart {self.server.text}: the server started, but was expected to fail")
        version = "" if self.peer_protocol is None else f", with peer protocol {self.peer_protocol}"
        exit_note = "" if self.starts else ", exited as expected"
        context.announce("restart", self.server.text, servers, version + exit_note)
        if not self.starts:
            context.report.expectations += 1
            return

        def failures() -> list[str]:
            reasons = {name: context.target.halted(name) for name in servers if not context.target.is_up(name)}
            return [f"{name} failed to start: {reason}" for name, reason in reasons.items() if reason]

        def is_decided(view: ObservedState) -> bool:
            return all(view.statuses[name] for name in servers) or bool(failures())

        if not await context.wait(is_decided, self.within_s):
            raise context.timed_out(
                f"restart {self.server.text}: no response within {context.limit(self.within_s)}", self.within_s
            )
        if failed := failures():
            raise context.violated(f"restart {self.server.text}: {'; '.join(failed)}", LIVENESS)
        if context.product.readds_running_servers:
            for name in servers:
                await re_add(context, name, self.within_s)


async def re_add(context: RunContext, name: str, within_s: float) -> None:
    """Re-add a removed server as a non-voter after it restarts, as a leader does when it rediscovers one via gossip."""
    id = context.target.ids[name]
    leader = context.view().leader()
    if leader is not None and context.view().membership(id) == REMOVE:
        context.target.call(leader, context.prepare_change(((LEARNER, name),)))
        if await context.wait(lambda view: view.membership(id) == LEARNER, within_s):
            context.say(f"{context.product.title} re-added {name}, initially as a non-voter")


@dataclass(frozen=True, slots=True)
class Pick(ServerStep):
    verb = "pick"

    async def execute_on(self, context: RunContext, name: str) -> None:
        """Do nothing. This step only binds a name to the servers."""


@dataclass(frozen=True, slots=True)
class Caption:
    """A lecture caption.

    `kind` is `say` for a statement to the audience, `ask` for a question, or `note` for a speaker note. A placeholder
    such as `{chief}` in the text is replaced with the servers bound to that name.
    """

    kind: str
    text: str

    async def execute(self, context: RunContext) -> None:
        text = self.text
        for name, servers in context.server_groups.bound.items():
            text = text.replace(f"{{{name}}}", ", ".join(servers))
        context.target.caption(self.kind, text)
        context.say(f"{self.kind}: {text}", verb=self.kind)


def has_no_server(context: RunContext, via: Selector) -> bool:
    """Return whether any server would do for a request, but they're all down. Such a request is refused."""
    return via is ANY and not any(map(context.target.is_up, context.target.names))


def _sender(context: RunContext, via: Selector) -> Callable[[ClientRequest], Ticket | None]:
    """Return a function that sends each request to whichever server `via` selects at that time.

    Raises Ended if `via` doesn't select any now, unless that's because every server is down.
    """
    refusing = context.target.names[:1] if has_no_server(context, via) else ()
    if not refusing:
        context.find(via)

    def send(request: ClientRequest) -> Ticket | None:
        servers = via.find(context.view()) or refusing
        return context.submit(servers[0], request) if servers else None

    return send


def _shortfall(acked: int, required: Comparison | None, count: int, noun: str) -> str:
    """Return the end of the failure message if the number of acknowledged requests is wrong, or "" if it's right."""
    if required is not None:
        return "" if required.holds(acked) else f", but acked must be {required}"
    if acked == count:
        return ""
    return f", but every {noun} must succeed"


def _request_advice(context: RunContext, step: Put | Get, first_leader: str | None, *, in_time: bool) -> str:
    if step.acked is not None and not step.acked.holds(step.count):
        return ""  # The step expects failures, so a repair wouldn't make it pass.
    advice = context.advisor().on_requests(step.via, first_leader)
    return advice if advice or in_time else context.timeout_advice(step.within_s)


@dataclass(frozen=True, slots=True)
class Put:
    """Send `count` writes to `keys` keys from `clients` clients.

    Each key has a single writer, so its last value is known. If the step specifies a variable, `only` is its one write.
    """

    count: int
    keys: int
    clients: int
    via: Selector
    wait: bool  # if False, later steps start while the clients are still writing
    within_s: float
    acked: Comparison | None  # the required number of acknowledged writes (None for all), checked only with `wait`
    only: WriteVariable | None = None

    async def execute(self, context: RunContext) -> None:
        send = _sender(context, self.via)
        number = context.batches.put_count + 1
        writes = [self.only] if self.only else numbered_writes(number, self.count, self.keys)
        has_variables = context.target.samples is None
        batch = context.batches.start(writes, self.clients, send, has_variables=has_variables)
        if not self.wait:
            if self.only:
                batch.pump()  # send the write now, because a caption may follow before any time passes
            noun = "client" if self.clients == 1 else "clients"
            context.say(f"put {self._label} from {self.clients} {noun}, in the background", verb="put")
            return
        first_leader = context.view().leader()
        in_time = await context.wait(lambda _: batch.done, self.within_s)
        if not in_time:
            batch.give_up(context.target.meter.give_up)
        counts = batch.counts()
        failure_reasons = f" ({', '.join(sorted(batch.failures))})" if batch.failures else ""
        if shortfall := _shortfall(counts[OK], self.acked, self.count, "write"):
            raise context.violated(
                f"put {self._label}: {describe_writes(counts)}{failure_reasons}{shortfall}",
                advice=_request_advice(context, self, first_leader, in_time=in_time),
            )
        context.report.expectations += 1
        context.say(f"put {self._label} via {self.via.text}  {describe_writes(counts)}{failure_reasons}", verb="put")

    @property
    def _label(self) -> str:
        return f"{self.only.path}={self.only.value}" if self.only else str(self.count)


@dataclass(frozen=True, slots=True)
class Get:
    """Send `count` linearizable reads, one every `every_s` seconds, without waiting for earlier reads.

    `path` is the variable to read. It defaults to a variable that the first `put` writes. `value` is the expected
    value.
    """

    count: int
    every_s: float
    via: Selector
    wait: bool
    within_s: float
    acked: Comparison | None
    path: str = PATH
    value: str | None = None

    async def execute(self, context: RunContext) -> None:
        send = _sender(context, self.via)
        if self.path != PATH and context.target.samples is not None:
            raise Ended(INVALID, f"get {self.path}: this state machine doesn't support variables")
        reads = Reads(self.count, self.every_s, context.target.now(), send, self.path)
        context.reads.append(reads)
        label = self.count if self.path == PATH else self.path
        if not self.wait:
            context.say(f"get {label}, one every {self.every_s:g} s, in the background", verb="get")
            return
        first_leader = context.view().leader()
        in_time = await context.wait(lambda _: reads.done, self.within_s)
        if shortfall := _shortfall(reads.acked, self.acked, self.count, "read"):
            raise context.violated(
                f"get {label}: {reads.acked} succeeded{shortfall}",
                advice=_request_advice(context, self, first_leader, in_time=in_time),
            )
        mismatches = [value for value in reads.values if value != self.value] if self.value is not None else []
        if mismatches:
            raise context.violated(f"get {label}: expected {self.value}, got {mismatches[0] or 'no value'}")
        context.report.expectations += 1
        if self.value is not None:
            context.report.checked.expected_reads += reads.acked
        values = "" if self.path == PATH else "".join(f": {value or 'no value'}" for value in reads.values)
        context.say(f"get {label} via {self.via.text}  {reads.acked} succeeded{values}", verb="get")


@dataclass(frozen=True, slots=True)
class ControlClients:
    """Start or stop client groups."""

    clients: tuple[str, ...]
    works: bool

    async def execute(self, context: RunContext) -> None:
        for name in self.clients:
            results = context.server_groups.history.client_results[name]
            if self.works:
                results.start()
            else:
                results.stop()
        context.say(f"clients {', '.join(self.clients)} {'resumed' if self.works else 'stopped'}")
