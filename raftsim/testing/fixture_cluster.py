"""What both fixtures add to a cluster, because the program under test also sends requests to their servers."""

from collections.abc import Iterator
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from math import inf
from typing import Any, Final

from raftsim import check
from raftsim.base.tiers import PROTOCOL
from raftsim.base.vacuous_warning import warn_vacuous
from raftsim.local_cluster.errors import ClusterError
from raftsim.scenario.cluster_methods import ClusterMethods
from raftsim.scenario.fault_shorthand import fault_keys
from raftsim.scenario.language.argument_types import Duration, Servers
from raftsim.scenario.model.deletions import Deletions, DeletionSource
from raftsim.scenario.model.history_check import check_periods
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.model.target import Target, TargetError
from raftsim.scenario.steps import run_phases
from raftsim.scenario.steps.basic_actions import expect
from raftsim.scenario.steps.final_checks import Verify, finish_batches, verify_commands
from raftsim.scenario.steps.run_context import Ended, OnOutput, RunContext
from raftsim.scenario.steps.run_report import LIVENESS, Report
from raftsim.server.requests import OK
from raftsim.testing.partial_history import PartialHistory

WITHIN_S: Final = 20.0  # for `default_within`. A server takes up to this long to answer a request.
PASSIVE_VERBS: Final = frozenset({"until", "run", "throughout", "check", "expect", "verify", "pick", "get", "put"})
_FINAL_READ_S: Final = 1.0  # A test may end without a quorum, which shouldn't hold up the next test.


def require_fixture_support(scenario: Scenario) -> None:
    """Raise TargetError for a setting that no fixture can have."""
    if scenario.tier != PROTOCOL:
        raise TargetError("a cluster that serves your program doesn't support tier. Use Cluster instead")


def warn_about_faults(ineffective: list[str], location: tuple[str, int]) -> None:
    """Report the faults that had no effect. Unlike a scenario, a test has its own assertions, so it doesn't fail."""
    if ineffective:
        warn_vacuous(f"a fault had no effect: {'; '.join(dict.fromkeys(ineffective))}", location)


class FixtureCluster(ClusterMethods):
    """A cluster whose history lacks some requests. `deletions` reports the variables that the program deleted."""

    def __init__(
        self,
        target: Target,
        scenario: Scenario,
        seed: int,
        deletions: DeletionSource,
        on_output: OnOutput = lambda _: None,
    ) -> None:
        context = RunContext(target, Report(scenario.name, scenario.file, seed), on_output)
        self._requests = context.requests = PartialHistory(target.now)
        within_s = scenario.cluster.given_within_s or max(WITHIN_S, scenario.cluster.default_within_s)
        super().__init__(context, replace(scenario, cluster=replace(scenario.cluster, given_within_s=within_s)))
        self._deletions = deletions
        self._unreported_faults: set[str] = set()

    @property
    def names(self) -> list[str]:
        """The names of all servers, including non-members."""
        return list(self._context.target.names)

    async def _begin(self) -> None:
        await run_phases.begin(self._context, replace(self._scenario, always=(), background=None))
        await self._wait_for_leader()
        run_phases.start_background(self._context, self._scenario)  # The test only starts now.

    async def _run_step(self, step: Step) -> None:
        target = self._context.target
        if isinstance(step.action, Verify) and (self._scenario.has_custom_machine or not self._scenario.clients):
            verify = self._verify_commands if self._scenario.has_custom_machine else self._verify_own_requests
            await finish_batches(self._context)
            await verify(step.action.within_s or self._context.default_within_s)
            return
        await super()._run_step(step)
        if target.reference is not None and self._requests.guaranteed_until < inf:
            target.reference.end()

    async def _wait_for_leader(self, other_than: Servers = "", within: Duration | None = None) -> str:
        """Word a timeout for a test, which has no `until` step that the message could point to."""
        try:
            return await super()._wait_for_leader(other_than, within)
        except Ended as end:
            if end.failed_check != LIVENESS or end.is_from_background:
                raise
            limit = self._context.limit(self._seconds(within, self._context.default_within_s))
            problem = f"there is no leader{f' other than {other_than}' if other_than else ''} after {limit}"
            raise self._context.violated(problem, LIVENESS, advice=self._context.advisor().on_quorum()) from None

    async def _execute(self, verb: str, value: Any, options: dict[str, Any]) -> tuple[str, ...]:
        is_repair = verb in ("link", "clock") and isinstance(value, dict) and not fault_keys(value)
        with self._unreported() if is_repair else nullcontext():
            return await super()._execute(verb, value, options)

    async def _try_step(self, step: dict[str, Any]) -> bool:
        with self._unreported():  # Generated faults often have no effect.
            return await super()._try_step(step)

    @contextmanager
    def _unreported(self) -> Iterator[None]:
        """Don't report whether the faults of this block have an effect."""
        context = self._context
        earlier, reported = set(context.effects.watches), len(context.vacuous)
        yield
        self._unreported_faults |= {watch.text for watch in context.effects.watches if watch not in earlier}
        del context.vacuous[reported:]

    async def _verify_commands(self, within_s: float) -> None:
        """Run the `verify` step for a custom state machine. Its replay in other processes follows the run."""
        if not self._has_acknowledged_command():
            raise TargetError("nothing to verify, because no command was acknowledged")
        await verify_commands(self._context, within_s)

    def _has_acknowledged_command(self) -> bool:
        clients = self._context.server_groups.history.client_results.values()
        return self._requests.has_acknowledged_write() or any(results.acked(0.0) for results in clients)

    async def _verify_own_requests(self, within_s: float) -> None:
        """Run the `verify` step, allowing for new values that the program wrote."""
        paths = self._requests.written_paths()
        if not paths:
            raise TargetError("nothing to verify, because no write() was acknowledged")
        for path in paths:
            outcome = await self._read(path, within_s)
            if outcome.kind != OK:
                raise self._context.violated(f"can't read {path} to verify it: {outcome.reason}")
        history = sorted(self._requests.without_foreign_values(), key=lambda operation: operation.called)
        for result in check_periods(history, self._context.server_groups.history.restores):
            if result.verdict != check.OK:
                raise self._context.violated(f"verification failed: {result}")

    async def _finish(self) -> list[str]:
        """Run the checks that end a test, and return a message for each fault that had no effect. Raises Ended."""
        context = self._context
        context.always = ()  # The test is over, and a fixture may have changed the cluster since.
        await context.finish_commands()
        await expect(context, run_phases.final_conditions(self._scenario), "expect")
        with suppress(ClusterError):  # A broken server can't report what its faults did.
            context.effects.finish(context.effects.watches)
        if not self._scenario.on and self._requests.guaranteed_until == inf:
            await self._check_requests()
        unreported = tuple(f"{text}: " for text in self._unreported_faults)
        messages = context.vacuous if self._scenario.requires_effects else []
        return [message for message in messages if not message.startswith(unreported)] + context.unrepaired_servers()

    async def _check_requests(self) -> None:
        """Raise Ended only for a result that the test can't have caused."""
        for path in self._requests.written_paths():
            if self._observe().leader() is None or (await self._read(path, _FINAL_READ_S)).kind != OK:
                break
        indexes = self._requests.missing_variable_indexes()
        server = self._entry_point() if indexes else None
        deletions = self._deletions(server, indexes) if server else Deletions()
        result = check.linearizable(self._requests.without_newer_versions(deletions), check.Map())
        if result.verdict == check.VIOLATED:
            raise self._context.violated(f"the cluster lost a write or served a stale read: {result}")
