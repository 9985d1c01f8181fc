"""The final checks available to `check` and `expect`. They send requests or verify client histories."""

from dataclasses import dataclass, replace
from math import inf
from typing import Final

from raftsim import check
from raftsim.check import UNKNOWN, VIOLATED, CheckResult, Map, Operation
from raftsim.check.client_history.client_guarantees import LINEARIZABILITY, exactly_once, lost_writes
from raftsim.scenario.model.direct_writes import value_of
from raftsim.scenario.model.history_periods import (
    across_recoveries,
    as_open,
    history_since,
    periods,
    without_overwritten,
)
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.model.variable_requests import ReadVariable, WriteVariable
from raftsim.scenario.steps.command_writes import history_failure, paths_changed_by_commands, without_commands_paths
from raftsim.scenario.steps.request_check import check_hash_seeds
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import DURABILITY, INVALID, LIVENESS, UNDECIDED
from raftsim.server.requests import OK, Outcome

DRAIN_TIMEOUT_S: Final = 20.0  # how long to wait for the clients' last operations to finish
NOT_LIVE: Final = "can only be checked in virtual time when you use a custom state machine"
RETRY_DELAY_S: Final = 0.05  # delay between retries of a request
PROBE_PATH: Final = "scenario/fresh"


@dataclass(frozen=True, slots=True)
class Durable:
    """Check that every acknowledged write can be read from any server, unless a later write replaced it.

    If `on` is set, check only the writes that this server knew were committed when it last went down.
    """

    on: Selector | None = None

    async def execute(self, context: RunContext) -> None:
        await finish_batches(context)
        if context.target.samples is not None:
            await _check_commands_durable(context)
            return
        committed_index = context.committed_by(context.find(self.on)) if self.on is not None else None
        expected = context.expected_values()
        history = (await _drained_histories(context))[-1]
        if not expected and not any(operation.returned is not None for operation in history):
            raise Ended(INVALID, "'acked: present' has nothing to verify, because no write was acknowledged")
        for path, values in expected.items():
            actual = await _read(context, path)
            if actual not in values and path not in paths_changed_by_commands(context):
                write = f"deletion of {path}" if values[0] is None else f"write {path} = {values[0]}"
                message = f"acknowledged {write} was lost: a read returned {actual or 'nothing'}"
                raise history_failure(context, message, DURABILITY)
        if committed_index is not None:
            history = [as_open(operation) if operation.index > committed_index else operation for operation in history]
        final = {key: await _read(context, key) for key in sorted({operation.key for operation in history})}
        history = without_commands_paths(context, history)
        for violation in lost_writes(history, final, context.target.now(), Map()):
            raise history_failure(context, violation.sentence, DURABILITY)
        client_writes = sum(
            operation.function in ("put", "delete") and operation.returned is not None for operation in history
        )
        checked = context.report.checked
        checked.acknowledged_writes = client_writes + sum(
            batch.acknowledged_since_restore() for batch in context.batches
        )
        checked.keys_read_back = len((expected.keys() | final.keys()) - paths_changed_by_commands(context))
        _resume_clients(context)


async def _check_commands_durable(context: RunContext) -> None:
    """Check durability for a custom state machine.

    Its values can't be read back, so this verifies that the leader applied every acknowledged command.
    """
    await _drained_histories(context)
    await _submit_with_retries(
        context, WriteVariable(PROBE_PATH, "")
    )  # once this succeeds, the leader has applied all earlier entries
    _check_nothing_lost(context, "acked: present")


def _check_nothing_lost(context: RunContext, keywords: str) -> None:
    lost = context.target.lost()
    if lost is None:
        raise Ended(UNDECIDED, f"{keywords!r} {NOT_LIVE}", DURABILITY)
    if lost:
        raise context.violated(f"acknowledged command '{lost[0]}' was lost", DURABILITY)
    _resume_clients(context)


@dataclass(frozen=True, slots=True)
class Linearizable:
    """Check that the operations of all clients form a linearizable history.

    If `since` is set, operations before that step aren't checked, but their effects may be visible.
    """

    since: str | None = None

    async def execute(self, context: RunContext) -> None:
        histories = _histories(context)
        if context.target.samples is not None:
            _record_comparison(context, len(histories[-1]))
            return
        run_history = context.server_groups.history
        recovered = tuple(
            run_history.recoveries
        )  # these servers may have lost writes that they didn't know were committed
        known_index = context.committed_by(recovered) if recovered else inf
        verified: dict[tuple[str, float], Operation] = {}  # A restore repeats the saved operations in its period.
        for history in histories:
            if self.since is not None:
                history = history_since(run_history.since(self.since), history, known_index)
            _check_linearizable(context, history)
            verified |= {(done.process, done.called): done for done in history if done.returned is not None}
        checked = context.report.checked
        checked.linearizable_reads, checked.linearizable_writes = _count_completed(list(verified.values()))


def _check_linearizable(
    context: RunContext, history: list[Operation], *, has_program_writes: bool = False
) -> CheckResult:
    checked = without_commands_paths(context, history, has_program_writes=has_program_writes)
    result = check.linearizable(checked, Map())
    if result.verdict == UNKNOWN and has_program_writes and context.requests.program_paths:
        context.say("the variables that your client wrote aren't checked, because too many of its writes overlap")
        return _check_linearizable(context, history)
    context.report.history_result = result
    if result.verdict == VIOLATED:
        raise history_failure(context, str(result), LINEARIZABILITY)
    if result.verdict == UNKNOWN:
        raise Ended(UNDECIDED, str(result), LINEARIZABILITY)
    return result


@dataclass(frozen=True, slots=True)
class Verify:
    """Check that no acknowledged write was lost, and that the requests from all steps and clients are linearizable."""

    within_s: float | None = None  # replaces the default timeout of each read

    async def execute(self, context: RunContext) -> None:
        usual_s = context.default_within_s
        context.default_within_s = self.within_s or usual_s
        try:
            await self._verify(context)
        finally:
            context.default_within_s = usual_s

    async def _verify(self, context: RunContext) -> None:
        await finish_batches(context)
        clients = context.server_groups.history.client_results.values()
        if not context.requests.has_acknowledged_write() and not any(results.acked(0.0) for results in clients):
            raise Ended(INVALID, "'verify' has nothing to verify, because no write was acknowledged")
        if context.target.samples is None:
            await _verify_variables(context)
        else:
            await verify_commands(context, context.default_within_s)
            check_hash_seeds(context)
        context.report.expectations += 1
        context.say("verify  ok", verb="verify")


async def _verify_variables(context: RunContext) -> None:
    history = context.server_groups.history
    if context.expected_values() or history.client_results:
        await Durable().execute(context)  # A lost write isn't linearizable either, but this describes it better.
    writes = [operation for operation in context.requests.operations() if operation.function != "get"]
    for path in sorted({write.key for write in writes} - context.expected_values().keys()):
        await _read(context, path)
    operations = context.requests.operations() + context.client_operations()
    operations.sort(key=lambda operation: operation.called)
    operations = across_recoveries(operations, history.recovery_times)
    for period in periods(operations, history.restores, without_overwritten):
        result = _check_linearizable(context, period, has_program_writes=True)
    context.report.history_result = replace(result, operations=len(operations))
    checked = context.report.checked
    checked.linearizable_reads, checked.linearizable_writes = _count_completed(operations)


async def verify_commands(context: RunContext, within_s: float) -> None:
    """Verify a custom state machine without changing its state. The simulator has already checked its responses."""
    await _drained_histories(context)

    def leader_has_applied_everything(view: ObservedState) -> bool:
        status = view.leader_status()
        if status is None or any(other and other["term"] > status["term"] for other in view.statuses.values()):
            return False
        return status["ready"] and status["applied_index"] == status["last_log_index"]

    if not await context.wait(leader_has_applied_everything, within_s):
        raise context.violated(
            f"verify: no leader applied its whole log within {context.limit(within_s)}",
            LIVENESS,
            advice=context.advisor().on_quorum(),
        )
    _check_nothing_lost(context, "verify")


def _count_completed(history: list[Operation]) -> tuple[int, int]:
    """Return the numbers of reads and writes that got a response."""
    functions = [operation.function for operation in history if operation.returned is not None]
    reads = functions.count("get")
    return reads, len(functions) - reads


def _record_comparison(context: RunContext, operations: int) -> None:
    """Record the linearizability result for a custom state machine.

    The simulator has already compared each of its responses with the response of a reference machine that never
    restarts.
    """
    if context.target.lost() is not None:
        context.report.history_result = CheckResult(OK, operations, {"comparison": 1})
    elif context.report.line:
        raise Ended(UNDECIDED, f"'linearizable' {NOT_LIVE}", LINEARIZABILITY)
    else:  # This is the implicit check that every scenario with clients gets.
        context.say("the state machine's responses are only checked in virtual time")


@dataclass(frozen=True, slots=True)
class ExactlyOnce:
    """Check that no operation was applied twice."""

    async def execute(self, context: RunContext) -> None:
        if context.target.samples is not None:
            raise Ended(INVALID, "'exactly_once' requires variables, which this state machine doesn't support")
        for history in _histories(context):
            checked = without_commands_paths(context, history)
            completed = [operation for operation in checked if operation.returned is not None]
            completed.sort(key=lambda operation: operation.returned or 0.0)
            for violation in exactly_once(completed, Map()):
                raise context.violated(violation.sentence, violation.invariant)


@dataclass(frozen=True, slots=True)
class FreshWrite:
    """Check that the cluster acknowledges a new write within the default timeout."""

    async def execute(self, context: RunContext) -> None:
        await _submit_with_retries(context, WriteVariable(PROBE_PATH, f"{context.target.now():.6f}"))


@dataclass(frozen=True, slots=True)
class FreshRead:
    """Check that the cluster serves a linearizable read within the default timeout."""

    async def execute(self, context: RunContext) -> None:
        await _submit_with_retries(context, ReadVariable(PROBE_PATH))


@dataclass(frozen=True, slots=True)
class Undisturbed:
    """Check that a server doesn't trigger an election for `for_s` seconds.

    No server, including this one, may have a higher term than the leader had at the start.
    """

    server: Selector
    for_s: float

    async def execute(self, context: RunContext) -> None:
        names = context.find(self.server)
        status = context.view().leader_status()
        if status is None:
            raise context.violated(
                f"can't check for disruption by {', '.join(names)}: the cluster has no leader", LIVENESS
            )
        term = status["term"]

        def has_new_term(view: ObservedState) -> bool:
            return any(other is not None and other["term"] > term for other in view.statuses.values())

        if await context.spend(has_new_term, self.for_s):
            raise context.violated(f"{', '.join(names)} disrupted the cluster: a new term started")


@dataclass(frozen=True, slots=True)
class Watched:
    """Verify that a Raft invariant is checked throughout the run. A violation ends the run immediately."""

    invariant: str

    async def execute(self, context: RunContext) -> None:
        if self.invariant not in context.target.invariants:
            raise Ended(INVALID, f"the invariant '{self.invariant}' isn't checked on this cluster")


@dataclass(frozen=True, slots=True)
class Consumed:
    """Check that every peers.json was used at startup, so that none is left over for the next start."""

    async def execute(self, context: RunContext) -> None:
        unused = [name for name, was_used in context.server_groups.history.recoveries.items() if not was_used()]
        if unused:
            raise context.violated(f"peers.json hasn't been used yet by {', '.join(unused)}")
        if not context.server_groups.history.recoveries:
            raise context.violated("no peers.json was written")


def _histories(context: RunContext) -> list[list[Operation]]:
    """Return the operations of all client groups, split into `periods`. Raises Ended if there are no operations."""
    operations = context.client_operations()
    if not operations:
        raise Ended(INVALID, "no history to check: the clients haven't run any operations")
    history = context.server_groups.history
    return list(periods(across_recoveries(operations, history.recovery_times), history.restores))


async def _drained_histories(context: RunContext) -> list[list[Operation]]:
    """Stop the clients, wait for their operations to finish, and return the same as `_histories`."""
    client_results = context.server_groups.history.client_results.values()
    if not client_results:
        return [[]]
    for results in client_results:
        results.suspend()
    if not await context.wait(lambda _: all(results.idle for results in client_results), DRAIN_TIMEOUT_S):
        raise context.violated("a client operation never completed, not even with an error", LIVENESS)
    return _histories(context)


def _resume_clients(context: RunContext) -> None:
    for results in context.server_groups.history.client_results.values():
        results.resume()


async def finish_batches(context: RunContext) -> None:
    if not await context.wait(lambda _: context.batches.done, context.default_within_s):
        for batch in context.batches:
            batch.give_up(context.target.meter.give_up)


async def _submit_with_retries(context: RunContext, request: WriteVariable | ReadVariable) -> Outcome:
    """Send a request to the servers in service, retrying until it succeeds.

    Raises Ended if it doesn't succeed in time.
    """
    deadline = context.target.now() + context.default_within_s * context.target.slack
    reason = "no server is in service"
    while (remaining_s := deadline - context.target.now()) > 0:
        servers = context.view().members_in_service()
        if not servers:
            break
        name = context.server_groups.rng.choice(servers)
        outcome = await _submit_to_member(context, name, request, remaining_s)
        if outcome is None:
            reason = f"no response from {name}"
            if name in context.server_groups.removed:
                continue
            break
        if outcome.kind == OK:
            return outcome
        reason = outcome.reason
        await context.spend(lambda _: False, min(remaining_s, RETRY_DELAY_S))
    verb = "read" if isinstance(request, ReadVariable) else "write"
    raise context.violated(
        f"can't {verb} {request.path} within {context.limit(context.default_within_s)} ({reason})",
        LIVENESS,
        advice=context.advisor().on_quorum(),
    )


async def _submit_to_member(
    context: RunContext, name: str, request: WriteVariable | ReadVariable, limit_s: float
) -> Outcome | None:
    """Return a request's outcome, or None if it times out or the server is removed, which may leave it waiting."""
    ticket = context.submit(name, request)
    await context.spend(lambda view: ticket.outcome is not None or name in view.server_groups.removed, limit_s)
    return ticket.outcome


async def _read(context: RunContext, path: str) -> str | None:
    """Return a variable's value from a linearizable read, or None if it doesn't exist."""
    variable = (await _submit_with_retries(context, ReadVariable(path))).value["variable"]
    return None if variable is None else value_of(variable.get("Items", {}))
