"""The simulated cluster that a property test receives."""

import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from math import ceil
from os import PathLike
from typing import TYPE_CHECKING, Any, Final

from raftsim.faults.kinds.links import ClogLinks
from raftsim.faults.table import ActiveFault, Repair
from raftsim.replicated.calls import Call
from raftsim.scenario import Cluster
from raftsim.scenario.language.argument_types import Duration
from raftsim.scenario.language.waiting import waiting
from raftsim.scenario.language.write_faults import repair_step
from raftsim.scenario.model import scenario_model
from raftsim.scenario.model.target import TargetError
from raftsim.scenario.model.variable_requests import ClientRequest
from raftsim.scenario.steps.basic_actions import expect
from raftsim.scenario.steps.coroutines import run_until_complete
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import INVALID
from raftsim.server.requests import Command, Outcome, Query
from raftsim.storm.fault_menu import DRAWN_FAMILIES
from raftsim.testing.evidence import BUILT_IN
from raftsim.testing.evidence_recorder import EvidenceRecorder

if TYPE_CHECKING:
    from raftsim.testing.virtual.example_program import ExampleProgram

Step = dict[str, Any]  # the same format as in a scenario file

CLEAR_ALL_BUT_SLOW: Final[Step] = {"clear_faults": {"except": "slow"}}
NOT_IN_SCENARIOS: Final = "your client can reach the servers, and a scenario can't repeat its requests"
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
        self._program: ExampleProgram | None = None
        self._has_ended = False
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

    def http_address(self, name: str) -> str:
        """Return the URL of a server's HTTP API. The rest of the example runs in virtual time."""
        self._started_program()
        return super().http_address(name)

    def rpc_address(self, name: str) -> str:
        """Return a server's address in the Raft configuration. The rest of the example runs in virtual time."""
        self._started_program()
        return super().rpc_address(name)

    def _url(self, server: str) -> str:
        return "" if self._program is None else self._program.ports.url(server)

    @contextmanager
    def injecting(self, steps: Step | Iterable[Step]) -> Iterator[None]:
        """Run the steps in order, as `fault` does, while the block's client is in the middle of its requests.

        Their faults end with the block, or 10 seconds after the last step. Steps that aren't due by then are skipped.
        """
        faults = self._started_program().concurrent_faults(self.try_step)
        try:
            with faults.running(steps):
                yield
        finally:
            self._context.say("injecting  done")
        if faults.steps:
            self._recorder.add_step("injecting", faults.problem())

    def save_scenario(self, path: str | PathLike[str], comment: str = "") -> None:
        """Write the steps and requests so far to a scenario file. Raises ValueError if a file can't express the run."""
        if self._program is not None:
            raise ValueError(NOT_IN_SCENARIOS)
        super().save_scenario(path, comment)

    def _started_program(self) -> ExampleProgram:
        if self._has_ended:
            raise TargetError("this cluster's example has ended, so a program can't reach its servers")
        if self._program is None:
            real_now_s = time.monotonic()
            from raftsim.testing.virtual.example_program import ExampleProgram  # noqa: PLC0415 - imports aiohttp

            self._program = ExampleProgram(self._context, self._recorder, real_now_s, acl=self._scenario.cluster.acl)
        return self._program

    def _end_program(self) -> None:
        """Return to real time. Raises the error that stopped the program, if one did."""
        self._has_ended = True
        if self._program is not None:
            self._program.close()

    def close(self) -> None:
        """End the example, and return the process to real time."""
        try:
            self._end_program()
        finally:
            super().close()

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
        if unclogged_at > self.now:  # The held messages should arrive late, but the next rule may heal the links.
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
