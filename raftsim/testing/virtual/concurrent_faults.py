"""Runs steps on a thread in virtual time, so that they strike while the program is in the middle of a request.

A request takes a few milliseconds, so a random time would rarely hit it. Each step waits for one of the *moments* that
`RequestMoments` counts instead. The cluster's seed assigns each step to one of the block's first 64 requests, usually
an early one. The step runs when that request reaches a server, just before the response leaves, or up to 3 ms after
either.
"""

import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from random import Random
from typing import Final

from raftsim.faults.kinds.processes import Outage
from raftsim.faults.request_menu import OUTAGE_S
from raftsim.faults.table import ActiveFault
from raftsim.scenario.language.yaml_output import Step
from raftsim.scenario.steps.inject_and_repair import in_repair_order
from raftsim.scenario.steps.run_context import RunContext
from raftsim.testing.virtual.request_moments import RequestMoments
from raftsim.virtual.failure import Failure
from raftsim.virtual.schedule import Schedule
from raftsim.virtual.threads import sleep, wait

_LAST_MOMENTS: Final = (2, 4, 4, 6, 12, 128)  # Most programs are short.
_DELAYS_S: Final = (0.0, 0.0, 0.001, 0.003)  # within the round trips between the servers
_IDLE_S: Final = 1.0  # A program that can't reach a server has no moments.


class ConcurrentFaults:
    """`try_step` runs a step, and returns whether it was possible."""

    def __init__(
        self,
        requests: RequestMoments,
        schedule: Schedule,
        failure: Failure,
        context: RunContext,
        try_step: Callable[[Step], bool],
    ) -> None:
        self.steps: list[Step] = []
        self._count = 0
        self._requests = requests
        self._schedule = schedule
        self._failure = failure
        self._context = context
        self._try_step = try_step
        self._first_moment = requests.moments
        self._seed = f"{context.report.seed}/moments/{self._first_moment}"
        self._injected: list[ActiveFault] = []
        self._is_over = False

    @contextmanager
    def running(self, steps: Step | Iterable[Step]) -> Iterator[None]:
        self.steps = [steps] if isinstance(steps, dict) else list(steps)
        thread = threading.Thread(target=self._run, name="injecting")
        thread.start()
        try:
            with self._requests.responding_later(self._schedule.servers):
                yield
        finally:
            self._is_over = True
            thread.join()

    def problem(self) -> str:
        """Return why the steps didn't test the program, or "" if they did."""
        if not self._count:
            return "the block ended before any step could run"
        return "" if self._requests.moments > self._first_moment else "no server got a request during the block"

    def _run(self) -> None:
        try:
            for step in self.steps:
                self._wait_for_moment(step)
                if not self._is_over:
                    self._strike(step)
            wait(lambda: self._is_over, OUTAGE_S)  # A program may rightly retry until the cluster is back.
            self._repair()
        except Exception as error:  # noqa: BLE001 - raised on the test's thread
            self._failure.record(error)

    def _wait_for_moment(self, step: Step) -> None:
        # The moment doesn't depend on the step's position, so the shrinker can delete the steps before it.
        rng = Random(f"{self._seed}/{step}")
        moment = self._first_moment + rng.randint(1, Random(self._seed).choice(_LAST_MOMENTS))
        while self._requests.moments < moment and not self._is_over and self._wait_for_next_moment():
            pass
        if delay_s := rng.choice(_DELAYS_S):
            sleep(delay_s)

    def _wait_for_next_moment(self) -> bool:
        seen = self._requests.moments
        return wait(lambda: self._requests.moments > seen or self._is_over, _IDLE_S)

    def _strike(self, step: Step) -> None:
        with self._context.collecting_faults(self._injected):
            self._count += self._try_step(step)

    def _repair(self) -> None:
        """End only the steps' own faults. A step such as `heal` would also end the test's."""
        table = self._context.fault_table
        active = [row for row in self._injected if row in table.active]
        outages = [row for row in active if isinstance(row.fault, Outage)]
        if others := [row for row in active if row not in outages]:
            self._context.say(f"injecting  ends {', '.join(dict.fromkeys(row.fault.label for row in others))}")
            table.clear(in_repair_order(others))
        for server in dict.fromkeys(row.fault.location for row in outages):
            if set(outages).issuperset(table.of(Outage, server)):
                self._try_step({"start": server})
        table.forget(outages)
