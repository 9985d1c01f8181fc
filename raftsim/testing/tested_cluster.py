"""The simulated cluster that a property test receives."""

from collections.abc import Callable, Iterable
from math import ceil
from typing import Any, Final

from raftsim.faults.kinds.links import ClogLinks
from raftsim.faults.table import ActiveFault, Repair
from raftsim.replicated.calls import Call
from raftsim.scenario import Cluster
from raftsim.scenario.language.argument_types import Duration
from raftsim.scenario.language.waiting import waiting
from raftsim.scenario.language.write_faults import repair_step
from raftsim.scenario.model import scenario_model
from raftsim.scenario.model.variable_requests import ClientRequest
from raftsim.scenario.steps.basic_actions import expect
from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import INVALID
from raftsim.server.requests import Command, Outcome, Query
from raftsim.storm.fault_menu import DRAWN_FAMILIES
from raftsim.testing.evidence import BUILT_IN
from raftsim.testing.evidence_recorder import EvidenceRecorder

Step = dict[str, Any]  # the same format as in a scenario file

CLEAR_ALL_BUT_SLOW: Final[Step] = {"clear_faults": {"except": "slow"}}
_KEEP_STORM_FAULTS: Final = ("attempt", "run")


class TestedCluster(Cluster):
    """A simulated cluster with a method for each scenario step. Use `command` and `write` to send requests."""

    __test__ = False  # Otherwise, pytest would collect this class because of its name.

    def __init__(self, context: RunContext, scenario: scenario_model.Scenario) -> None:
        super().__init__(context, scenario)
        self._expression = ""  # the Python code that creates this cluster again
        self._storm_faults: list[ActiveFault] = []  # those that could keep a server from starting or catching up
        self._in_storm = False
        self._before_request: Callable[[bytes | tuple[Any, ...]], None] = lambda _: None
        self._is_generated: Callable[[Step], bool] = lambda _: False
        self._recorder = EvidenceRecorder(context)
        for condition in scenario.expect:
            self._recorder.require_check("expect", condition.text, "call check_expectations() at the end of the test")

    def __repr__(self) -> str:
        return self._expression or f"<{len(self.names)} simulated servers>"

    @waiting
    async def repair(self) -> None:
        """Clear all faults except `slow`, and wait for the servers to converge."""
        self.clear_faults({"except": "slow"})
        await self._converge()

    def check_expectations(self) -> None:
        """Check the conditions in `expect`. Unlike `finish`, this allows faults that had no effect in this example."""
        self._check_final_states()  # `verify` only does this if a command was acknowledged.
        for condition in self._scenario.expect:
            try:
                run_until_complete(expect(self._context, (condition,), "expect"))
            except Ended as end:
                if end.verdict != INVALID:
                    raise
                self._recorder.require_check("expect", condition.text, end.problem)
            else:
                self._recorder.add_check("expect", condition.text)

    def finish(self) -> None:
        """Check `expect`, that the reads and writes are linearizable, and that every fault took effect."""
        super().finish()
        for condition in self._scenario.expect:
            self._recorder.add_check("expect", condition.text)

    def _warn_about_skipped_replay(self) -> None:
        """The test's evidence gives one warning for all examples."""

    def _check_state_machine(self) -> None:
        """Run the checks of a custom state machine that end a run."""
        self._check_final_states()
        target = self._context.target
        if target.reference is not None and target.reference.check_hash_seeds(target.names[0]):
            self._context.view()  # This raises the violation.

    def _check_final_states(self) -> None:
        reference = self._context.target.reference
        if reference is not None and reference.check_final_states():
            self._context.view()  # This raises the violation.

    def _run_storm(self, steps: Iterable[Step]) -> None:
        table = self._context.fault_table
        unclogged_at = 0.0
        self._in_storm = True
        try:
            for step in steps:
                earlier = set(table.rows)
                self.fault(step)
                for row in (row for row in table.rows if row not in earlier):
                    if isinstance(row.fault, DRAWN_FAMILIES):
                        self._storm_faults.append(row)
                    elif isinstance(row.fault, ClogLinks):
                        unclogged_at = max(unclogged_at, self.now + row.fault.for_s)
        finally:
            self._in_storm = False
        if unclogged_at > self.now:  # No repair ends a clog.
            self.run(f"{ceil(1000 * (unclogged_at - self.now))}ms")

    async def _try_step(self, step: Step) -> bool:
        with self._recorder.marking_generated(self._is_generated(step)):
            return await super()._try_step(step)

    def _entry_point(self) -> str | None:
        """Return a random running server, preferring members, so that requests also reach deposed leaders."""
        target = self._context.target
        configurations = self._context.view().server_groups.configurations
        running = [name for name in target.names if target.is_up(name)]
        members = [name for name in running if not configurations.excludes(target.ids[name])]
        return self.rng.choice(members or running) if running else None

    async def _submit(
        self, request: ClientRequest, within: Duration | None, via: str | None, call: Call[Any] | None = None
    ) -> Outcome:
        if isinstance(request, Command | Query):
            self._before_request(request.data if isinstance(request, Command) else request.query)
        return await super()._submit(request, within, via, call)

    async def _execute(self, verb: str, value: Any, options: dict[str, Any]) -> tuple[str, ...]:
        # A test's requests should meet a storm's disk faults, but its own repairs can't know about them.
        keeps_faults = verb in _KEEP_STORM_FAULTS or {verb: value} == CLEAR_ALL_BUT_SLOW
        if verb == "restart" or not (self._in_storm or keeps_faults):
            active = [row.fault for row in self._storm_faults if row in self._context.fault_table.rows]
            self._storm_faults = []
            for repair in dict.fromkeys(Repair(fault.family, fault.location) for fault in active):
                with self._recorder.attributing_to(BUILT_IN):
                    self.fault(repair_step(repair))
        return await super()._execute(verb, value, options)

    async def _run_step(self, step: scenario_model.Step) -> None:
        with self._recorder.running(step):
            await super()._run_step(step)
