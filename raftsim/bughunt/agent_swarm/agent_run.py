"""Executes a plan on simulated agents: the storm, the repair, the drills, and the checks of what users observed.

A run has these phases, whose time limits are longer if the simulated hardware is slow:

1. The storm lasts 20 seconds by default. The operator follows the manual's procedures, such as replacing a server
   or restoring a backup, and makes ordinary mistakes. Faults strike during the procedures, and can wipe any number of
   disks.
2. A bare majority must serve. The faults end, but nothing has been repaired yet. The swarm picks a majority of
   voters with intact disks, and usually kills or isolates the rest. Each of those voters must serve a write and a read
   within 30 seconds, plus `retry_interval` if an address has changed.
3. The repair brings every server back. Every intended member must become a healthy voter, serve a read, list each
   live server once, and compact its log.
4. Each drill is one procedure or tolerable outage on the healthy cluster, which must succeed within a time limit.
   Some drills run while a follower has a lasting fault, or cause the errors that a server must survive, such as a
   corrupt snapshot.
5. A new bootstrap ends most runs. The swarm wipes every server, and the new cluster must elect a leader promptly.

After the storm, users slow down while nothing happens to the cluster.
"""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Iterable, Iterator
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from functools import partial
from random import Random
from typing import Final

from raftsim.agent.main import SHUTDOWN_TIMED_OUT, STOP_TIMEOUT_S
from raftsim.agent_sim.agent_host import AgentHost
from raftsim.agent_sim.client_context import ClientContext
from raftsim.agent_sim.host import SIGKILL
from raftsim.agent_sim.traced_events import TracedEvents
from raftsim.agent_sim.world import AgentWorld
from raftsim.bughunt.agent_swarm import availability, excuses, repair, strangers, survived_errors
from raftsim.bughunt.agent_swarm.cluster_operator import DRILL, OPERATOR, Operator
from raftsim.bughunt.agent_swarm.cluster_setup import Setup
from raftsim.bughunt.agent_swarm.deployment import Deployment
from raftsim.bughunt.agent_swarm.drills import run_drill
from raftsim.bughunt.agent_swarm.oracle import oracle
from raftsim.bughunt.agent_swarm.planning import OPERATIONS, STORM_S, USER, generate, validate
from raftsim.bughunt.agent_swarm.procedures import bootstrap, start_servers
from raftsim.bughunt.agent_swarm.storm_faults import FAULTS, NOW, TARGET
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.bughunt.swarm.milestone_watch import MilestoneWatch
from raftsim.bughunt.swarm.swarm_run import Recording, RunResult, Verdict
from raftsim.check.server_errors import NoException
from raftsim.check.violation import InvariantViolated, Violation
from raftsim.raft.roles import LEADER
from raftsim.sim.server_config import Observer
from raftsim.storm.cached_counts import Sample, find_wrong_count
from raftsim.storm.milestones import COUNTED, MILESTONES
from raftsim.storm.raft_rules.checked_raft import RaftRules
from raftsim.storm.raft_rules.rule import CACHED_COUNTS, RuleBroken
from raftsim.trace.events import CRASH, HALT, REQUEST, ROLE, START, SYNCED, Event
from raftsim.trace.file import Header

__all__ = ["FACTS", "STORM_S", "AgentRun", "execute", "generate", "record", "trace_header", "validate"]

_FINISHED: Final = {name: f"{name} finished in the storm" for name in OPERATIONS}
FACTS: Final = (
    *_FINISHED.values(),
    *COUNTED.values(),
    strangers.MOVED_IN,
    *availability.FACTS,
    *repair.FACTS,
    *survived_errors.FACTS,
    *oracle.FACTS,
    excuses.CHECK_OFF,
)
STAYS_UP: Final = "stays up"

_TOKEN: Final = "5ec2e700-0000-4000-8000-000000000000"
_NUDGE_S: Final = 0.005  # how long before a fault the users become active
_POLL_S: Final = 0.1
_TIMEOUT_S: Final = 24 * 3600.0  # Every phase has a much shorter limit of its own.


def execute(plan: RunPlan, observers: Iterable[Observer] = ()) -> RunResult:
    return AgentRun(plan, observers).execute()


def record(plan: RunPlan, observers: Iterable[Observer]) -> Recording:
    """Like `execute`, for `observers` that write or compare a trace."""
    run = AgentRun(plan)
    recorder, invariants = run.world.recorder, run.world.recorder.invariants
    recorder.add_observer(TracedEvents(invariants, observers))
    result = run.execute()
    checked = {}
    if result.verdict == "pass":
        facts = run.oracle.facts
        checked["linearizable_reads"] = facts["read"]
        checked["linearizable_writes"] = facts["write ok"] + facts["write conflict"]
    violation = next(iter(invariants.violations), None)
    return Recording(result, violation, invariants.first_checked, checked, recorder.logs())


def trace_header(plan: RunPlan, header: Header) -> Header:
    """Add the initial servers to a trace's header. This executes the plan, because agents choose their own IDs."""
    run = AgentRun(plan)
    names = run.world.names
    run.execute()
    ids = run.world.recorder.invariants.first_ids()
    return replace(header, servers={name: ids.get(name, name) for name in names})


class AgentRun:
    def __init__(self, plan: RunPlan, observers: Iterable[Observer] = ()) -> None:
        self.plan = plan
        self.setup = setup = Setup(**plan.setup)
        self._started: set[str] = set()  # These servers have had time to install their signal handlers.
        self._armed: list[tuple[Step, list[str]]] = []  # faults that wait for an event on one of their servers
        self._events = self._requests = 0
        self._sample = Sample()
        self._reached: Counter[str] = Counter()
        self._milestones = MilestoneWatch(self._reached)
        names = [f"n{number + 1}" for number in range(setup.servers)]
        self._rules = RaftRules(setup.slot_s, for_agents=True)
        self.world = AgentWorld(
            names,
            seed=plan.seed,
            config=setup.agent_config(),
            hostnames=setup.hostnames,
            network=setup.network,
            disk=setup.disk,
            slot_s=setup.slot_s,
            down=names,
            raft_factory=self._rules.raft_factory,
            observers=[self._observe, *observers],
        )
        self.oracle = oracle.Oracle(self.world)
        self.oracle.token = _TOKEN if setup.acl else ""
        self.deployment = Deployment(self.world, setup)
        self.oracle.addresses = self.deployment.members
        self.oracle.truth.dead_after_s = setup.dead_after_s

    def execute(self) -> RunResult:
        self._rules.on_violation = self.world.recorder.invariants.violations.append
        try:
            with self.world:
                self._schedule()
                stuck = self.world.call(self._operate, OPERATOR, self.plan.storm_s + _TIMEOUT_S)
                # A wrong answer or an exception may be the reason that the operator got stuck.
                violation = self._find_logged_exception() or self.oracle.check() or self._find_hung_shutdown() or stuck
        except InvariantViolated as error:
            violation = error.violation
        if violation is not None:
            return self._result("violated", violation.invariant, violation.detail)
        if self.oracle.undecided:
            return self._result("undecided", "linearizability", self.oracle.undecided)
        return self._result("pass", "", "")

    def _result(self, verdict: Verdict, check: str, text: str) -> RunResult:
        counts = self.deployment.facts + self.oracle.facts + self._reached
        counts[excuses.CHECK_OFF] = sum(counts[excuse] for excuse in excuses.EXCUSES)
        facts = dict(sorted((+counts).items()))
        world = self.world
        return RunResult(
            verdict, check, text, facts, self.plan.setup, self._requests, self._events, world.now, world.digest
        )

    # Checks on the processes

    def _observe(self, event: Event) -> None:
        self._events += 1
        self.oracle.observe(event)
        self._milestones.observe(event)
        if self._armed:
            self._trigger(event)
        if event.kind == REQUEST:
            self._requests += 1
        elif event.kind == ROLE and event.subject.role == LEADER:
            self.deployment.has_had_leader = True
        elif event.kind == HALT and not self.deployment.excuse_exit(event.node, event.subject):
            self._report_exit(event, event.subject)
        elif event.kind == START:
            self._started.add(event.node)
        elif event.kind == CRASH:
            self._check_exit(event)
        elif event.kind == SYNCED and self._sample.is_due():
            self._check_counts(self.world.servers[event.node])

    def _check_all_counts(self) -> None:
        """Include the agents whose syncs the run doesn't see, such as another region's, which forwards requests."""
        for host in self.world.hosts.values():
            if isinstance(host, AgentHost) and host.is_up:
                self._check_counts(host)

    def _check_counts(self, host: AgentHost) -> None:
        if host.agent is None or host.process is None:
            return
        if problem := find_wrong_count(host.agent.node.parts, host.agent.recount(host.process.sockets.count_accepted)):
            self._rules.report(host.name, self.world.now, RuleBroken(CACHED_COUNTS, problem))

    def _check_exit(self, event: Event) -> None:
        host = self.world.servers[event.node]
        if host.process is not None:
            return  # A starting server repeats the event, to report the writes that survived.
        has_cause = host.is_stopping or event.node in self.deployment.interrupted
        code = host.exit_code or 0
        was_killed = code == -SIGKILL or (code < 0 and event.node not in self._started)
        if not was_killed and not (has_cause and code in (0, 1)):
            self._report_exit(event, f"its exit status was {code}")
        self._started.discard(event.node)
        self.deployment.interrupted.discard(event.node)

    def _report_exit(self, event: Event, reason: str) -> None:
        message = f"{event.node} exited unexpectedly: {reason}"
        self.world.recorder.invariants.violations.append(Violation(STAYS_UP, event.time, event.node, message))

    def _find_logged_exception(self) -> Violation | None:
        for line in self.world.recorder.output:
            if "internal error" in line.text or line.text.startswith("Traceback"):
                return Violation(NoException.name, line.time, line.host, f"{line.host} logged: {line.text}")
        return None

    def _find_hung_shutdown(self) -> Violation | None:
        """The exit code doesn't show this, because it's usually 1 after SIGTERM."""
        for line in self.world.recorder.output:
            if SHUTDOWN_TIMED_OUT not in line.text:
                continue
            began_after_storm = line.time - STOP_TIMEOUT_S > self.plan.storm_s
            if began_after_storm and not self.setup.has_slow_disks:
                return Violation(DRILL, line.time, line.host, f"{line.host} logged: {line.text}")
            self.deployment.facts[excuses.SLOW_SHUTDOWN] += 1
        return None

    # Users and faults

    def _schedule(self) -> None:
        timeline = self.world.timeline
        strangers.Strangers(self.deployment, self.oracle.truth).start()
        for step in self._steps():
            if step.action == USER:
                timeline.at(step.at_s, self._start_user, step)
            elif step.action in FAULTS:
                timeline.at(max(step.at_s - _NUDGE_S, 0.0), lambda _: self.oracle.nudge(), None)
                timeline.at(step.at_s, self._arm, step)

    def _steps(self) -> list[Step]:
        return [step for step in self.plan.steps if step.at_s <= self.plan.storm_s]

    def _start_user(self, step: Step) -> None:
        self.oracle.start_user(f"c{step.number}", dict(step.arguments))

    def _arm(self, step: Step) -> None:
        trigger = step.arguments["trigger"]
        if trigger == NOW:
            self._fire(step)
        elif trigger in MILESTONES:
            self._milestones.wait_for(trigger, partial(self._release, step))
        else:
            self._armed.append((step, self._select(step)))

    def _select(self, step: Step, subject: str = "") -> list[str]:
        deployment = self.deployment
        deployment.last_faulted = deployment.select(step.arguments["servers"], self.plan.random_for(step), subject)
        return deployment.last_faulted

    def _fire(self, step: Step, subject: str = "") -> None:
        self._inject((step, self._select(step, subject)))

    def _release(self, step: Step, subject: str) -> None:
        at_s = self.world.now + step.arguments.get("delay_s", 0)
        if at_s < self.plan.storm_s:
            self.world.timeline.at(at_s, partial(self._fire, step), subject)

    def _trigger(self, event: Event) -> None:
        for armed in list(self._armed):
            step, names = armed
            if event.kind == step.arguments["trigger"] and event.node in names:
                self._armed.remove(armed)
                delay_s = self.plan.random_for(step).uniform(0, self.setup.delay_s + self.setup.sync_s)
                if event.time + delay_s < self.plan.storm_s:
                    self.world.timeline.at(event.time + delay_s, self._inject, armed)

    def _inject(self, armed: tuple[Step, list[str]]) -> None:
        step, names = armed
        arguments = {key: value for key, value in step.arguments.items() if key not in TARGET}
        fault = FAULTS[step.action].run(self.deployment, names, **arguments)
        next(fault)
        end_s = min(self.world.now + step.arguments["for_s"], self.plan.storm_s)
        self.world.timeline.at(end_s, self._end_fault, fault)

    def _end_fault(self, fault: Iterator[None]) -> None:
        next(fault, None)
        self.oracle.nudge()

    # The operator

    async def _operate(self, context: ClientContext) -> Violation | None:
        async with self.oracle.operator_api(context) as api:
            operator = Operator(self.deployment, self.oracle, api)
            try:
                await self._work_through_storm(operator)
                await self._wait_for_slow_applies()
                self.oracle.let_users_rest()
                self._begin(operator, "majority", Random(f"{self.plan.seed}/majority"))
                await availability.check_majority(operator)
                self._begin(operator, "repair", Random(f"{self.plan.seed}/repair"))
                await repair.repair(operator, self.plan.storm_s)
                await repair.check_logs(operator)
                operator.is_calm = True
                await self._run_drills(operator)
                await repair.check_users(operator)
                self._check_all_counts()
                if self.setup.final_bootstrap:
                    self._begin(operator, "bootstrap", Random(f"{self.plan.seed}/bootstrap"))
                    self.oracle.stop_users()
                    await bootstrap(operator)
            except InvariantViolated as error:
                return error.violation
        return None

    async def _work_through_storm(self, operator: Operator) -> None:
        steps = [step for step in self._steps() if step.action in OPERATIONS]
        bootstrap_end_s, *ends_s = [*(step.at_s for step in steps), self.plan.storm_s]
        async with self._working_until(bootstrap_end_s):
            if self.setup.calm_start:  # The others would otherwise wait for `retry_interval` to find the seed server.
                self.deployment.start(self.deployment.members[0])
            await start_servers(operator, self.deployment.members)
            await operator.until(operator.reconcile)
        for step, end_s in zip(steps, ends_s, strict=True):
            self._begin(operator, step.action, self.plan.random_for(step))
            async with self._working_until(end_s):
                await OPERATIONS[step.action].run(operator, **step.arguments)
                await operator.until(operator.reconcile)
                self.deployment.facts[_FINISHED[step.action]] += 1

    async def _run_drills(self, operator: Operator) -> None:
        for drill in self.setup.drills:
            # A drill's choices don't depend on its position, so shrinking can drop the others.
            self._begin(operator, "drill", Random(f"{self.plan.seed}/drill/choices"))
            await run_drill(operator, drill)

    async def _wait_for_slow_applies(self) -> None:
        """A server finishes a batch of entries at the speed at which it began, so `slow_apply` can outlast a storm."""
        while any(host.process and host.process.is_blocked for host in self.world.servers.values()):  # noqa: ASYNC110
            await asyncio.sleep(_POLL_S)

    def _begin(self, operator: Operator, task: str, rng: Random) -> None:
        self.world.recorder.record_fault("operator", task)
        operator.rng = rng
        self.oracle.nudge()

    @asynccontextmanager
    async def _working_until(self, end_s: float) -> AsyncIterator[None]:
        """Take exactly until `end_s`, so that no step's time depends on the steps before it."""
        with suppress(TimeoutError):
            async with asyncio.timeout(end_s - self.world.now):
                yield
                await asyncio.Event().wait()
