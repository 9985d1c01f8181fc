"""Turns the rest of a property test's example into a program in virtual time.

Unlike `simulate`, this has no function to call. The test's own thread is the program, and the cluster's steps are its
blocking calls. This module is only imported once a test asks for an address or has a coroutine to run.
"""

import sys
from collections.abc import Callable, Coroutine
from contextlib import ExitStack
from typing import Any, Final

from raftsim.agent import replay_processes
from raftsim.base import child_interpreter
from raftsim.scenario.language.yaml_output import Step
from raftsim.scenario.model.target import TargetError
from raftsim.scenario.simulated.sim_target import SimTarget
from raftsim.scenario.steps.run_context import RunContext
from raftsim.testing.evidence_recorder import EvidenceRecorder
from raftsim.testing.virtual.concurrent_faults import ConcurrentFaults
from raftsim.testing.virtual.program_requests import ProgramRequests
from raftsim.testing.virtual.program_run import LIMIT_S, ProgramRun, process_isolated
from raftsim.testing.virtual.server_ports import ServerPorts
from raftsim.testing.virtual.watched_world import WatchedWorld
from raftsim.virtual import threads
from raftsim.virtual.call_stacks import TEST_RUNNERS
from raftsim.virtual.failure import Failure, Stop
from raftsim.virtual.isolation import is_simulated, real_time_for
from raftsim.virtual.process_patches import collect_earlier_runs, manual_garbage_collection

# `verify` replays a custom state machine in other processes.
_REAL_TIME_MODULES: Final = (*TEST_RUNNERS, replay_processes.__name__, child_interpreter.__name__)


class ExampleProgram:
    """Puts this thread in virtual time until `close`. Raises TargetError if that's impossible.

    `real_now_s` is the monotonic time at which the test asked for this.
    """

    def __init__(self, context: RunContext, recorder: EvidenceRecorder, real_now_s: float, *, acl: bool) -> None:
        if not isinstance(target := context.target, SimTarget):
            raise TargetError("a program can't reach the servers of the agent tier. Use the protocol tier instead")
        if is_simulated():
            raise TargetError("a program can only reach one simulated cluster at a time, and it already has one")
        world = self._world = target.world
        self.failure = Failure()
        self.requests = ProgramRequests(world, context, recorder)
        self.ports = ServerPorts({}, acl=acl)
        self._context = context
        self._watched = WatchedWorld(world, self.failure)
        self._watched.context = lambda: context
        with ExitStack() as undo:
            collect_earlier_runs()
            undo.enter_context(process_isolated(len(world.names)))
            undo.enter_context(self.failure.raised_on_exit())
            undo.enter_context(manual_garbage_collection())
            run = ProgramRun(world, self.ports, self.requests, self.failure, LIMIT_S, self._watched)
            self._schedule = run.schedule
            undo.enter_context(run.schedule.running_loop_adopted(real_now_s))
            undo.enter_context(real_time_for(_REAL_TIME_MODULES))
            undo.enter_context(run.active())
            undo.enter_context(run.schedule.thread_adopted(self.ports.close))
            target.run_until = self._wait
            undo.callback(setattr, target, "run_until", world.run_until)
            undo.callback(setattr, self._watched, "context", lambda: None)
            self._undo = undo.pop_all()

    def close(self) -> None:
        """Restore the process. If the run was stopped, raise the reason, whatever the program made of it."""
        self._undo.__exit__(*sys.exc_info())

    def run[T](self, coroutine: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine on the example's event loop, which keeps its tasks and connections until `close`."""
        return self._schedule.complete(coroutine)

    def concurrent_faults(self, try_step: Callable[[Step], bool]) -> ConcurrentFaults:
        return ConcurrentFaults(self.requests, self._schedule, self.failure, self._context, try_step)

    def _wait(self, predicate: Callable[[], bool], within_s: float) -> bool:
        """Wait for a step, while the servers' ports and the program's other threads keep running."""
        if self._watched.is_advancing:
            return self._world.run_until(predicate, within_s)
        if predicate():
            return True
        self._schedule.extend_limit(within_s)
        result: list[bool | Exception] = []

        def is_over() -> bool:
            """Keep the first result. Any thread may evaluate this, and it may do so again later."""
            try:
                if not result and predicate():
                    result.append(True)
            except Exception as error:  # noqa: BLE001 - raised on the step's own thread
                result.append(error)
            return bool(result)

        try:
            threads.wait(is_over, within_s)
        except Stop:
            if self.failure.error is None:
                raise
            raise self.failure.error from self.failure.error.__cause__
        if result and isinstance(result[0], Exception):
            raise result[0]
        return bool(result)
