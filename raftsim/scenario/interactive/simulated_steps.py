"""Run the steps that a user requests in the web UI, between simulation events."""

from collections import deque
from collections.abc import Awaitable, Callable, Coroutine
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import fields
from functools import partial
from typing import Any, Final

from raftsim.base.errors import Refused
from raftsim.raft.messages import Message
from raftsim.scenario.interactive.input_log import InputLog
from raftsim.scenario.interactive.pace import MAX_STEP_S
from raftsim.scenario.interactive.paced_target import PacedTarget
from raftsim.scenario.interactive.recorded_steps import cluster_section
from raftsim.scenario.interactive.user_steps import InteractiveSteps
from raftsim.scenario.interactive.watched_scenario import WatchedScenario
from raftsim.scenario.language.yaml_output import Document, Step
from raftsim.scenario.model.scenario_model import Scenario, ScenarioCluster
from raftsim.scenario.model.target import InvariantBroken
from raftsim.scenario.steps.run_context import RunContext
from raftsim.server.faults.message_match import kind_of
from raftsim.trace.event_json import recorded_name

MAX_WAITING: Final = 16  # maximum number of steps queued while another step is running or time is paused
RETRY_DELAY_S: Final = 0.3  # delay before retrying a step that couldn't run
GONE: Final = "the cluster was rewound"
# The step that intercepts the in-flight message that a user clicked.
CATCH: Final = "catch"  # {"catch": {"type": "Vote", "src": ..., ...}, "fate": "drop"}, plus "by_ms": 300 for "delay"
FATES: Final[dict[str, tuple[str, tuple[str, ...]]]] = {  # the reply text, and the steps to run after the `hold`
    "hold": ("is held as {}", ()),
    "drop": ("was dropped", ("drop",)),
    "deliver": ("will arrive next", ("deliver",)),
    "duplicate": ("will arrive twice", ("duplicate", "deliver")),
    "delay": ("is delayed (held as {})", ()),
}


class SimulatedSteps:
    """Implements `cluster_control.StepRunner`.

    `context` reports the cluster's events, and `after_step` is called after each step. While a step is in progress,
    later steps are queued, and the caller keeps calling `advance` to continue it.
    """

    steps = (*InteractiveSteps.steps, CATCH)

    def __init__(
        self,
        context: RunContext,
        target: PacedTarget,
        scenario: Scenario,
        input_log: InputLog,
        after_step: Callable[[], None],
        watched: WatchedScenario,
    ) -> None:
        self._context = context
        self._target = target
        self._input_log = input_log
        self._after_step = after_step
        head = {"cluster": _cluster(scenario)}
        self._steps = InteractiveSteps(target, head, target.now, acl=scenario.cluster.acl, watched=watched)
        self._caught: dict[str, dict[str, Any]] = {}  # hold name -> the intercepted message's fields
        self._queue: deque[tuple[Step, bool, Future[str]]] = deque()
        self._in_progress: Coroutine[Any, None, None] | None = None  # the step in progress
        self._closed = False

    @property
    def script(self) -> str:
        return self._steps.script

    @property
    def holds(self) -> dict[str, Step]:
        holds = self._steps.holds
        caught = self._caught
        return {
            name: {**arguments, CATCH: caught[name]} if name in caught else arguments
            for name, arguments in holds.items()
        }

    def do(self, step: Step, *, follows: bool = False) -> Future[str]:
        future: Future[str] = Future()
        if len(self._queue) < MAX_WAITING:
            self._queue.append((step, follows, future))
        else:
            future.set_exception(Refused(f"{MAX_WAITING} steps are already queued"))
        if self._closed:
            self.close()
        return future

    def execute_pending(self) -> None:
        """Run the queued steps in order, stopping at the first one that doesn't finish immediately."""
        while self._queue and self._in_progress is None:
            step, follows, future = self._queue.popleft()
            if future.set_running_or_notify_cancel():
                self.begin(step, future, follows=follows)

    def begin(self, step: Step, future: Future[str], *, follows: bool) -> None:
        """Start a step immediately. Its result is delivered to `future`."""
        self._in_progress = self._resolve(self._execute(step, follows=follows), future)
        self.advance()

    def advance(self) -> bool:
        """Continue the step in progress for one slice. Returns False if no step is in progress."""
        if self._in_progress is None:
            return False
        try:
            self._in_progress.send(None)
        except StopIteration:
            self._in_progress = None
        return True

    def close(self) -> None:
        """Abort the step in progress, and reject all queued and future steps."""
        self._closed = True
        if self._in_progress is not None:
            self._in_progress.close()
        while self._queue:
            self._queue.popleft()[2].set_exception(Refused(GONE))

    async def _resolve(self, reply: Awaitable[str], future: Future[str]) -> None:
        try:
            future.set_result(await reply)
        except Refused as error:
            future.set_exception(error)
        except BaseException:
            future.set_exception(Refused(GONE))
            raise

    async def _execute(self, step: Step, *, follows: bool) -> str:
        entry = self._input_log.note(lambda cluster: cluster.repeat_step(step, follows=follows))
        try:
            with self._target.bypass_acl():
                reply = await (self._catch(step) if CATCH in step else self._steps.execute(step))
        except InvariantBroken as violation:
            raise Refused(f"this cluster violated an invariant: {violation}") from None
        finally:
            self._context.requests.end_guarantees(self._steps.guaranteed_until)
        entry.starts_action = not follows
        self._context.say(reply)
        self._after_step()
        return reply

    async def _catch(self, step: Step) -> str:
        """Intercept the in-flight message that matches the given fields, using steps that can be recorded."""
        world = self._target.world
        expected_fields = step[CATCH]
        fate = step.get("fate", "hold")
        if not isinstance(expected_fields, dict) or not isinstance(fate, str) or fate not in FATES:
            raise Refused(f"'catch' must be a mapping of message fields, and 'fate' must be one of {', '.join(FATES)}")
        by_ms = step.get("by_ms", 0)
        if fate == "delay" and not (isinstance(by_ms, int | float) and 0 < by_ms <= 1000 * MAX_STEP_S):
            raise Refused(f"the delay must be greater than 0 and at most {1000 * MAX_STEP_S:,.0f} ms")
        caught = next((caught for caught in world.network.in_flight() if _matches(caught[0], expected_fields)), None)
        if caught is None:
            raise Refused("this message is no longer in flight")
        message, entry = caught
        src, dst = map(world.name_of, (message.src, message.dst))
        await self._steps.execute({"hold": {"kind": kind_of(message), "from": src, "to": dst, "limit": 1}})
        name = list(self._steps.holds)[-1]
        world.network.holds[-1].fetch(entry)
        self._caught[name] = expected_fields
        template, steps = FATES[fate]
        for verb in steps:
            await self._steps.execute({verb: name})
        if fate == "delay":
            world.after(by_ms / 1000, partial(self._deliver, name))
        return f"the {kind_of(message)} from {src} to {dst} {template.format(name)}"

    def _deliver(self, name: str) -> None:
        """Deliver a delayed message, unless it was released manually. If a step is in progress, try again shortly."""
        if self._in_progress is not None:
            self._target.world.after(RETRY_DELAY_S, partial(self._deliver, name))
        elif name in self.holds:
            with suppress(Refused, InvariantBroken):
                self._context.say(self._steps.do({"deliver": name}))


def _matches(message: Message, expected_fields: dict[str, Any]) -> bool:
    values = {field.name: getattr(message, field.name) for field in fields(message)}
    values["type"] = recorded_name(type(message))
    return all(name in values and values[name] == value for name, value in expected_fields.items())


def _cluster(scenario: Scenario) -> Document:
    """Build the `cluster` section that describes this scenario's servers."""
    names = scenario.cluster.names
    zones = scenario.cluster.zone_of
    settings = scenario.cluster.settings
    election_s = settings.election_timeout_min_s, settings.election_timeout_max_s
    cluster = cluster_section(len(names), settings.heartbeat_interval_s, election_s, scenario.cluster.raft_protocol)
    if zones or names != ScenarioCluster.numbered(len(names)):
        cluster["nodes"] = [{"id": name, **({"zone": zones[name]} if name in zones else {})} for name in names]
    return cluster
