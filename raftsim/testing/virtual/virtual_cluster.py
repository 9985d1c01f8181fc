"""The simulated cluster that `simulate` and the `virtual_cluster` fixture provide."""

import asyncio
import inspect
from collections.abc import Callable, Coroutine, Iterable, Iterator, Mapping
from contextlib import contextmanager, nullcontext
from functools import partial
from typing import Any

from raftsim.base.vacuous_warning import users_location
from raftsim.faults.request_menu import NOTICE_S
from raftsim.replicated.calls import Call, RemoteMethod
from raftsim.scenario.fault_shorthand import fault_keys
from raftsim.scenario.language.argument_types import Duration
from raftsim.scenario.language.waiting import Awaited, awaited
from raftsim.scenario.model.call_outcome import CallOutcome
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.steps.attempts import AttemptRequest, AttemptWatch
from raftsim.scenario.steps.run_context import RunContext
from raftsim.testing.fixture_cluster import PASSIVE_VERBS, FixtureCluster
from raftsim.testing.virtual.concurrent_faults import ConcurrentFaults
from raftsim.testing.virtual.request_moments import RequestMoments
from raftsim.testing.virtual.search_run import SearchRun
from raftsim.testing.virtual.server_ports import ServerPorts
from raftsim.testing.virtual.virtual_target import VirtualTarget
from raftsim.virtual.failure import Failure
from raftsim.virtual.isolation import note_leak
from raftsim.virtual.repairs import repaired_faults
from raftsim.virtual.schedule import Schedule
from raftsim.virtual.sockets import CLIENT


class VirtualCluster(Awaited, FixtureCluster):
    """A cluster of simulated servers that your program can reach, in virtual time.

    `VirtualCluster` has the same methods as `Cluster`, except that you await the ones that let time pass, and
    `default_within` is 20 seconds. You can pass `client`, the host that the program runs on, to `isolate`, `partition`,
    and `link`.
    """

    def __init__(
        self,
        target: VirtualTarget,
        scenario: Scenario,
        schedule: Schedule,
        ports: ServerPorts,
        requests: RequestMoments,
        failure: Failure,
        search_run: SearchRun,
    ) -> None:
        super().__init__(target, scenario, target.seed, ports.deletions)
        self._ports = ports
        self._target = target
        self._schedule = schedule
        self._moments = requests
        self._failure = failure
        self._search_run = search_run
        target.watched.context = self._context_to_watch
        self._parser.other_hosts = (CLIENT,)
        self._calls: list[tuple[Any, tuple[str, int]]] = []  # coroutines that may not have started, and their callers

    def after(self, seconds: Duration, action: Callable[..., object], *args: Any) -> None:
        """Call `action(*args)` after `seconds` of virtual time, even if the program is in a blocking call.

        An async action runs as a task. The whole run fails if the action raises an exception or can't run on time.
        """
        function, options = (action.func, action.keywords) if isinstance(action, partial) else (action, {})
        is_own_method = getattr(function, "__self__", None) is self
        values = args[0] if args and isinstance(args[0], Mapping) else options
        repaired = repaired_faults(function.__name__, fault_keys(values)) if is_own_method else ()
        self._schedule.actions.add(self._seconds(seconds), action, args, repaired)

    @contextmanager
    def injecting(self, steps: dict[str, Any] | Iterable[dict[str, Any]]) -> Iterator[None]:
        """Run the steps in order, as `fault` does, while the block's client is in the middle of its requests.

        Their faults end with the block, or 10 seconds after the last step. Steps that aren't due by then are skipped.
        """
        faults = ConcurrentFaults(
            self._moments, self._schedule, self._failure, self._context, lambda step: self._block(self._try_step(step))
        )
        with faults.running(steps):
            yield
        if faults.steps and (problem := faults.problem()):
            self._context.vacuous.append(f"injecting: {problem}")

    # A `waiting` method can't have type parameters, so these two are written out.

    @awaited
    async def call[**P, R](  # type: ignore[override]
        self, method: RemoteMethod[P, R], /, *args: P.args, **kwargs: P.kwargs
    ) -> CallOutcome[R]:
        """Call a command or query of a `Replicated` class, as in `call(Bank.balance, "alice")`."""
        return await self.send(Call(method, *args, **kwargs))

    @awaited
    async def send[R](  # type: ignore[override]
        self, call: Call[R], within: Duration | None = None, *, via: str | None = None
    ) -> CallOutcome[R]:
        """Like `call`, but with the options of `command`."""
        return await self._send(call, within, via)

    def _block[T](self, steps: Coroutine[Any, Any, T]) -> T:
        with self._target.blocking():
            return super()._block(steps)

    def _context_to_watch(self) -> RunContext | None:
        """After a failure, the program's tasks need time to end, which the same failure would keep interrupting."""
        return self._context if self._context.has_background_work and self._failure.error is None else None

    def _has_acknowledged_command(self) -> bool:
        return bool(self._target.durability.acked)

    def _end(self) -> list[str]:
        """Run `_finish`. This takes time, so the program's tasks must have ended."""
        self._target.has_program = False
        self._require_awaits()
        self._block(self._end_search_faults())
        return self._block(self._finish())

    async def _settle(self) -> None:
        self._search_run.calls_settle = True
        await self._end_search_faults()

    async def _end_search_faults(self) -> None:
        if self._search_run.settle():
            await self._finish_election()
            await self._context.spend(lambda _: False, NOTICE_S)  # Servers catch up, and late requests take effect.
            await self._finish_election()

    def _may_be_electing(self) -> bool:
        return self._search_run.is_disturbing(self.now)

    async def _run_step(self, step: Step) -> None:
        with self._search_run.leaving_servers_alone() if _changes_cluster(step) else nullcontext():
            await super()._run_step(step)

    def _expect_await(self, call: Coroutine[Any, Any, Any], /) -> None:
        while self._calls and _has_started(self._calls[-1][0]):
            self._calls.pop()
        self._calls.append((call, users_location()))

    def _require_awaits(self) -> None:
        """Fail a test that would pass without one of its faults or checks, where Python would only warn."""
        forgotten = [(call, location) for call, location in self._calls if not _has_started(call)]
        for call, _ in forgotten:
            call.close()
        if forgotten:
            call, (file, line) = forgotten[0]
            raise RuntimeError(f"{file}:{line}: {call.__name__}() was never awaited, so it didn't run")

    def _url(self, server: str) -> str:
        return self._ports.url(server)

    def _before_step(self, step: Step, value: Any) -> None:
        """Record the step, so that a test whose actions never inject their faults can be reported."""
        if _changes_cluster(step):
            keys = fault_keys(value) if isinstance(value, Mapping) else {}
            self._schedule.actions.note_call(step.verb, repaired_faults(step.verb, keys))

    async def _is_met(self, condition: Callable[[], object], timeout_s: float) -> bool:
        """Evaluate a condition. An async one counts as false if it takes longer than `timeout_s`."""
        result = condition()
        if not inspect.iscoroutine(result):
            if inspect.isawaitable(result):  # The test may only be waiting for a task to exist, so this could hang.
                note_leak(
                    "a wait_until() condition returned a future or another awaitable, which is treated as true without "
                    "being awaited. Await it in an `async def` condition, or return a bool."
                )
            return bool(result)
        timeout = asyncio.timeout(timeout_s)
        try:
            async with timeout:
                return bool(await result)
        except TimeoutError:
            if timeout.expired():
                return False
            raise


def _changes_cluster(step: Step) -> bool:
    return step.verb not in PASSIVE_VERBS and not isinstance(step.action, AttemptRequest | AttemptWatch)


def _has_started(call: Coroutine[Any, Any, Any]) -> bool:
    return inspect.getcoroutinestate(call) != inspect.CORO_CREATED
