"""The run context, which steps use to observe the cluster, wait, select servers, and report results."""

import re
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager
from contextvars import ContextVar
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from math import inf
from random import Random
from typing import Final, Protocol

from raftsim.check import Operation
from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds.clocks import ClockFault
from raftsim.faults.kinds.disks import CorruptLog, MisdirectWrite, SkipSyncs
from raftsim.faults.kinds.links import Cut
from raftsim.faults.kinds.processes import Outage, Pause, Wipe
from raftsim.faults.table import ActiveFault
from raftsim.local_cluster.errors import ClusterError
from raftsim.products.facts import RAFTSIM
from raftsim.products.needs import Need
from raftsim.products.registry import PRODUCTS
from raftsim.raft.roles import FOLLOWER, LEADER, REMOVE
from raftsim.scenario.model.client_group import ClientGroup
from raftsim.scenario.model.client_results import ClientGroupResults
from raftsim.scenario.model.conditions import Condition
from raftsim.scenario.model.direct_writes import DirectWrite
from raftsim.scenario.model.effect_monitor import EffectMonitor, Watch
from raftsim.scenario.model.history_periods import observable
from raftsim.scenario.model.observed_state import ObservedState, ServerGroups
from raftsim.scenario.model.operator_calls import Call, change_members
from raftsim.scenario.model.request_history import RequestHistory
from raftsim.scenario.model.scenario_model import DEFAULT_WITHIN_S
from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.model.target import CallTicket, Held, Target, Ticket
from raftsim.scenario.model.variable_requests import ClientRequest
from raftsim.scenario.steps.advice import Advisor
from raftsim.scenario.steps.put_and_get import Batches, Expected, Reads
from raftsim.scenario.steps.role_lines import RoleLines
from raftsim.scenario.steps.run_report import EXPECTATION, INVALID, LIVENESS, STOPPED, VIOLATED, Report, with_state
from raftsim.scenario.steps.step_syntax import Syntax
from raftsim.scenario.steps.timed_actions import TimedActions
from raftsim.scenario.verdicts import Verdict
from raftsim.server.status_types import ServerStatus
from raftsim.trace.timeline.figures import Figures

_BINDING: Final = " (as %s)"
# A test's tasks and threads can run steps at the same time, so the state of the current step isn't in `RunContext`.
_announced: Final[ContextVar[tuple[str, ...]]] = ContextVar("announced", default=())
_skips_ineffective_steps: Final = ContextVar("skips_ineffective_steps", default=False)
_injected_rows: Final[ContextVar[list[ActiveFault] | None]] = ContextVar("injected_rows", default=None)
OnOutput = Callable[["Line"], None]
OnState = Callable[
    [float, int, ObservedState], None
]  # receives each observation: the time, file line, and cluster state


class RunContext:
    """The state that all steps of one run share.

    The run stops at `until_s`, in the middle of a step if necessary.
    """

    def __init__(
        self,
        target: Target,
        report: Report,
        on_output: OnOutput,
        on_state: OnState | None = None,
        until_s: float = inf,
    ) -> None:
        self.target = target
        self.report = report
        self.fault_table = target.fault_table
        self.effects = EffectMonitor(target, self.report_effect)
        self.background: list[Watch] = []  # the combined effect of the background faults, if there are any
        self._rngs: dict[str, Random] = {}
        self.server_groups = ServerGroups(target.names, self.random_for("scenario"), self.fault_table.active)
        self.server_groups.zone_of = {name: target.zone_of(name) for name in target.names}
        self.batches = Batches()
        self.requests = RequestHistory(target.now)
        self.has_outside_input: Callable[[], bool] = lambda: False  # whether a user or another program has intervened
        self.attempted_changes: list[CallTicket] = []  # the membership requests that may still be pending
        self.on_attempt: Callable[[str, str, str], None] = lambda *_: None  # takes the request, result, and reason
        self.on_unawaited: Callable[[str, Ticket], None] = lambda *_: None  # for an attempt with `wait: false`
        self.removal_count = 0
        self.unwanted: set[str] = set()  # removed servers that a product may add back without being asked
        self.vacuous: list[str] = []  # messages about faults that had no effect
        self.failed_starts: dict[
            str, str
        ] = {}  # why `clear_faults` couldn't start a server, until a step deals with it
        self.holds: dict[str, Held] = {}
        self.kept: dict[str, str] = {}  # response values saved with `keep`, by name
        self.snapshots: dict[str, SavedState] = {}
        self.restored: Expected = {}  # the variables in the most recently restored snapshot
        self.reads: list[Reads] = []  # the `get` steps that may have more reads to send
        self.commands: list[RunningCommand] = []  # the `exec` steps whose exit codes haven't been checked
        self.always: tuple[Condition, ...] = ()
        self.product = PRODUCTS[RAFTSIM]
        self.has_safeguards = True  # if false, the servers start any removal
        self.default_within_s = DEFAULT_WITHIN_S
        self.syntax = Syntax.PYTHON
        self.waits_for_leader = True  # whether an operator step waits if there's no leader to send its request to
        self.timed_actions = TimedActions()
        self._names_by_id = {id: name for name, id in target.ids.items()}
        self._on_output = on_output
        self._on_state = on_state
        self._until_s = until_s
        self._last_roles: dict[str, tuple[str, int] | None] = dict.fromkeys(target.names)
        self._role_lines = RoleLines()
        self._snapshot_loads = target.snapshot_loads.unreported
        self._view = ObservedState({}, self._names_by_id, self.server_groups)  # the latest observation
        self._configured = 0, frozenset[str]()  # index and members of the latest committed configuration seen
        self._wiped_ids: set[str] = set()

    @property
    def announced(self) -> tuple[str, ...]:
        """The servers in this task's last call to `announce`."""
        return _announced.get()

    @announced.setter
    def announced(self, servers: tuple[str, ...]) -> None:
        _announced.set(servers)

    @property
    def is_live(self) -> bool:
        return self.target.events() is None

    @property
    def runs_product(self) -> bool:
        """Whether the servers are a real product's."""
        return self.is_live and self.product.title != PRODUCTS[RAFTSIM].title

    def real_servers_lack(self, need: Need) -> bool:
        """Return whether the servers are a real product's, and behave differently from raftsim's in this respect."""
        return self.runs_product and need in self.product.differences

    def random_for(self, purpose: str) -> Random:
        """Create a random generator dedicated to one purpose."""
        rng = self._rngs[purpose] = Random(f"{self.report.seed}/{purpose}")
        return rng

    def reseed(self, seed: str) -> None:
        """Reseed all of the scenario's random generators."""
        for purpose, rng in self._rngs.items():
            rng.seed(f"{seed}/{purpose}")

    def say(self, text: str, *, verb: str = "", subject: str = "") -> None:
        """Output a line. Pass `verb` if the line announces a step, and `subject` for what the step acted on."""
        self.sum_up_elections()
        self._on_output(Line(self.target.now(), text, self.report.line, verb=verb, subject=subject))

    def announce(self, verb: str, value: str, servers: tuple[str, ...], suffix: str = "", *, subject: str = "") -> None:
        """Output the line for a step that acts on servers, such as `crash leader = n2`.

        `value` is the step's value as written. `subject` replaces the plain list of servers, and `suffix` follows it.
        """
        self.announced = servers
        subject = (subject or ", ".join(servers)) + suffix
        text = f"{verb} {value} = {subject}"
        self.sum_up_elections()
        self._on_output(Line(self.target.now(), text, self.report.line, verb=verb, servers=servers, subject=subject))

    def client_histories(self) -> dict[str, list[Operation]]:
        """Return each client group's operations up to now."""
        now = self.target.now()
        histories = {name: group.history() for name, group in self.server_groups.history.client_results.items()}
        if not self.is_live:
            return histories
        # Live clients keep running in their own thread. Without a common cutoff, an operation could return in the
        # middle of a check, and one group could read a value that another group's history doesn't have yet.
        return {name: observable(history, now, now) for name, history in histories.items()}

    def client_operations(self) -> list[Operation]:
        """Return the operations of all client groups up to now, sorted by call time."""
        return sorted(chain.from_iterable(self.client_histories().values()), key=lambda operation: operation.called)

    def sum_up_elections(self) -> None:
        """Report how many elections were omitted from the output since the last line."""
        if text := self._role_lines.summarize():
            self._on_output(Line(self.target.now(), text, self.report.line))

    def view(self) -> ObservedState:
        """Observe the current state of the cluster."""
        while self._snapshot_loads:  # These come first, because they may explain a violation.
            name, index, is_received = self._snapshot_loads.popleft()
            self.say(f"{name} {'installed a' if is_received else 'started from its'} snapshot at index {index}")
        statuses = self.target.statuses()
        previous = self._view.statuses
        if statuses is not previous:
            for name in self.target.names[len(self.server_groups.names) :]:  # a web UI user may have added servers
                self.joined(name)
            self._view = ObservedState(statuses, self._names_by_id, self.server_groups)
            for name, status in self._view.responding:
                if status is not previous.get(name):
                    self._note_role(name, status["role"], status["term"])
                    self._note_members(name, status)
        for name, hold in self.holds.items():
            self.server_groups.held[name] = len(hold.held)
        if self._on_state is not None:
            self._on_state(self.target.now(), self.report.line, self._view)
        return self._view

    @property
    def last_view(self) -> ObservedState:
        """The latest observation. Calling `view` instead could poll live servers again."""
        return self._view

    async def wait(self, holds: Callable[[ObservedState], bool], within_s: float) -> bool:
        """Wait until `holds` returns True. The timeout is scaled by the target's slack, to allow for slow machines."""
        return await self.spend(holds, within_s * self.target.slack)

    async def spend(self, holds: Callable[[ObservedState], bool], limit_s: float) -> bool:
        """Advance time until `holds` returns True, sending client requests along the way.

        Returns False after `limit_s` seconds. A simulated run evaluates the conditions after every event, because some
        of them depend only on the time. This is cheap, because a status computes only the keys that are read.
        """

        def predicate() -> bool:
            if self.commands:
                self.check_commands()
            return holds(self.pump())

        deadline = self.target.now() + limit_s
        end = min(deadline, self._until_s)
        while True:
            self.reads = [reads for reads in self.reads if reads.next_at < inf]
            due = min([self.timed_actions.next_at, *(reads.next_at for reads in self.reads)])
            if await self.target.wait_async(predicate, max(0.0, min(end, due) - self.target.now())):
                return True
            if due >= end:
                if end < deadline:
                    raise Ended(STOPPED, f"the run was stopped after {self._until_s:g} s")
                return False

    @property
    def has_background_work(self) -> bool:
        """Whether `pump` has anything to do, now or later."""
        is_scheduled = self.timed_actions.next_at < inf or any(reads.next_at < inf for reads in self.reads)
        return bool(self.always) or is_scheduled or not self.batches.done

    def pump(self) -> ObservedState:
        """Send the requests and inject the faults that are due, check `always`, and return the state. Raises Ended."""
        self.batches.pump()
        now = self.target.now()
        for reads in self.reads:
            reads.pump(now)
        self.timed_actions.pump(now)
        view = self.view()
        for condition in self.always:
            if not condition.holds(view):
                self.report.line = condition.line
                raise self.violated(f"always {condition.text} no longer holds{condition.mismatches(view)}")
        return view

    def check_commands(self) -> None:
        """Check the exit codes of the commands that have exited. Raises Ended."""
        for command in tuple(self.commands):
            command.pump(self)

    async def finish_commands(self) -> None:
        """Wait for the background commands, each of which has its own timeout, and check their exit codes."""
        if self.commands:
            await self.spend(lambda _: not self.commands, inf)

    def submit(self, name: str, request: ClientRequest) -> Ticket:
        """Send a client request to a server, and add it to the history."""
        called = self.requests.timestamp()
        ticket = self.target.submit(name, request)
        self.requests.add(request, called, ticket)
        return ticket

    def figures(self) -> Figures:
        """Return the run's figures so far."""
        groups = self.server_groups.history.client_results.values()
        return self.target.meter.figures([request for group in groups for request in group.writers_requests()])

    def record_write(self, write: DirectWrite, outcome: str) -> None:
        """Record the outcome of a write that isn't part of a `put` step."""
        self.batches.add_direct(write, outcome)

    def expected_values(self) -> Expected:
        """Return the possible values of every variable that has an acknowledged write from a step."""
        values = dict(self.restored)
        for batch in self.batches:
            batch.expect(values)
        for batch in self.batches:  # An unknown write can take effect after the acknowledged writes of later steps.
            for path, value in batch.unknown_writes():
                if path in values:
                    values[path] = [*values[path], value]
        return values

    def inject(self, fault: AnyFault, text: str = "") -> None:
        """Inject a fault. If it has a `text`, its effect is reported when it's cleared or the run ends."""
        self.prepare_for(fault)
        if text and isinstance(fault, Cut) and self.effects.is_redundant(fault):
            self.vacuous.append(f"{text}: these links were already cut")
            return
        row = self.effects.inject(fault, text) if text else self.fault_table.inject(fault)
        if (rows := _injected_rows.get()) is not None:
            rows.append(row)

    def collecting_faults(self, rows: list[ActiveFault]) -> AbstractContextManager[object]:
        """Return a block whose steps add their faults to `rows`, unlike those of other tasks and threads."""
        return _injected_rows.set(rows)

    def prepare_for(self, fault: AnyFault) -> None:
        """Record what can't be observed once the fault has been injected."""
        if isinstance(fault, Wipe):
            self._wiped_ids.add(self.target.ids[fault.server])
        if self._ends_guarantees(fault):
            self.requests.end_guarantees()
        if not isinstance(fault, Outage):
            return
        name = fault.server
        self.failed_starts.pop(name, None)
        self.effects.finish(self.effects.of(ClockFault, name))  # a server can't read its clock while it's down
        if (status := self._view.statuses.get(name)) is not None:
            self.server_groups.history.committed[name] = status["commit_index"] + status.get("index_offset", 0)
        if isinstance(fault, Wipe):
            self.server_groups.configurations.forget(name)
        self.target.discard_statuses()

    def report_effect(self, fault: str, effect_count: int, no_effect_reason: str) -> None:
        """Report how many times a fault took effect. A run proves nothing if one of its faults had no effect."""
        self.report.faults.append((fault, effect_count))
        if effect_count:
            times = f" ({effect_count:,} times)" if effect_count > 1 else ""
            self.say(f"took effect: {fault}{times}")
        else:
            self.vacuous.append(f"{fault}: {no_effect_reason}")

    def unrepaired_servers(self) -> list[str]:
        """Return a message for each member that `clear_faults` left down. A run with one mustn't simply pass."""
        return [
            f"clear_faults: {problem}"
            for name, problem in self.failed_starts.items()
            if not self.target.is_up(name) and name not in self.server_groups.removed
        ]

    def prepare_change(self, changes: tuple[tuple[str, str], ...]) -> Call:
        """Return the request for these (operation, server) pairs, and expect the additions among them."""
        self.unwanted -= {name for op, name in changes if op != REMOVE}
        return change_members((op, self.target.ids[name], self.target.address(name)) for op, name in changes)

    def report_re_added(self, name: str) -> None:
        """Report that a product's leader has undone a removal."""
        self.unwanted.discard(name)
        self.say(f"{self.product.title} re-added {name}, as it does while gossip reports a server as alive")

    def find(
        self,
        selector: Selector,
        *,
        where: Callable[[str], bool] = lambda _: True,
        qualifier: str = "",
    ) -> tuple[str, ...]:
        """Return the servers that currently match the selector and pass the `where` filter.

        `qualifier` describes the filter in messages. If no server matches, the run ends, because the step would test
        nothing.
        """
        view = self.view()
        selected = selector.find(view)
        if not selected and self.waits_for_leader and not _skips_ineffective_steps.get():
            # Counterexamples and generated steps are skipped instead, which their saved runs rely on.
            selected = selector.find(replace(view, has_followers_without_leader=True))
        servers = tuple(filter(where, selected))
        if not servers:
            advice = "" if selected else self.advisor().on_selector(selector)
            raise Unmatched(selector.text, qualifier, state=view.describe(), advice=advice)
        return servers

    def skipping_ineffective_steps(self) -> AbstractContextManager[object]:
        """Return a block in which `no_effect` ends a step."""
        return _skips_ineffective_steps.set(True)

    def no_effect(self, problem: str) -> None:
        """Report that a step can't change anything, such as killing a server that's down.

        This makes the run vacuous. Inside `skipping_ineffective_steps`, it ends the step as impossible instead.
        """
        if _skips_ineffective_steps.get():
            raise Ended(INVALID, problem)
        self.vacuous.append(problem)

    def affected(
        self, step: str, selected: tuple[str, ...], is_in_state: Callable[[str], bool], state: str
    ) -> tuple[str, ...]:
        """Return the selected servers that are in the `state` that a step changes.

        If there are none, this reports that the step has no effect, and returns all the selected servers.
        """
        if servers := tuple(filter(is_in_state, selected)):
            return servers
        problem = f"{selected[0]} is not {state}" if len(selected) == 1 else f"no selected server is {state}"
        self.no_effect(f"{step}: {problem}")
        return selected

    def joined(self, name: str) -> None:
        """Record that a server was added to the cluster."""
        for isolated in sorted(self.server_groups.isolated):
            self.fault_table.world.cut_links({(isolated, name), (name, isolated)})
        self.server_groups.names = self.target.names
        self.server_groups.zone_of[name] = self.target.zone_of(name)
        self._names_by_id[self.target.ids[name]] = name
        self._last_roles[name] = None

    def start_clients(self, groups: Iterable[ClientGroup]) -> None:
        """Start the given client groups."""
        for group in groups:
            assert self.target.clients is not None  # otherwise the scenario would have been rejected up front
            begin = partial(self.target.clients, group)
            self.server_groups.history.client_results[group.name] = ClientGroupResults(
                group.name, begin, self.target.now
            )
            noun = "clients" if group.count > 1 else "client"
            self.say(f"{group.name}: {group.count} {noun}, {group.rate:g} calls/s")

    def committed_by(self, servers: tuple[str, ...]) -> int:
        """Return the highest index that any of these servers knew was committed when it last went down."""
        return max((self.server_groups.history.committed.get(name, 0) for name in servers), default=0)

    def bind(self, name: str | None, servers: tuple[str, ...]) -> str:
        """Bind the name from a step's `as` key to `servers`. Returns the suffix for the step's output line."""
        if name is None:
            return ""
        self.server_groups.bound[name] = servers
        self.server_groups.history.marks[name] = self.target.now()
        return _BINDING % name

    def advisor(self) -> Advisor:
        return Advisor(self.view(), self.target.is_up, self.syntax)

    def violated(self, reason: str, failed_check: str = EXPECTATION, *, advice: str = "") -> Ended:
        return Ended(VIOLATED, reason, failed_check, state=self.view().describe(), advice=advice)

    def limit(self, within_s: float) -> str:
        """Format the time that `wait` really allows for `within_s`."""
        slack = self.target.slack
        return f"{within_s:g} s" if slack == 1 else f"{within_s * slack:g} s ({within_s:g} s times {slack:g})"

    def timed_out(self, reason: str, within_s: float, advice: str = "") -> Ended:
        """Return the failure for a step that exceeded `within_s`. `advice` explains why more time wouldn't help."""
        return self.violated(reason, LIVENESS, advice=advice or self.timeout_advice(within_s))

    def timeout_advice(self, within_s: float) -> str:
        """Explain where a step's timeout came from, unless the scenario set it."""
        if within_s != self.default_within_s:
            return ""
        option = self.syntax.option("within", f"{2 * within_s:g}s")
        return f"If the step needs longer than the default timeout, add {option}"

    def _ends_guarantees(self, fault: AnyFault) -> bool:
        """Return whether correct servers may lose writes or return old values after this fault."""
        if isinstance(fault, Pause):
            return self.real_servers_lack(Need.READS_CONFIRM_LEADERSHIP)
        if isinstance(fault, Wipe):
            newest = self.server_groups.configurations.newest()
            voters = {server["id"] for server in newest["servers"] if server["voter"]} if newest else set()
            return self.runs_product or 2 * len(voters & self._wiped_ids) >= len(voters)
        return isinstance(fault, SkipSyncs | MisdirectWrite | CorruptLog)

    def _note_members(self, name: str, status: ServerStatus) -> None:
        """Record which servers were added or removed in this server's committed configuration.

        This catches changes from any source, including autopilot, which removes servers without a step.
        """
        configuration = status["configuration"]
        self.server_groups.configurations.note(name, configuration)
        index, old_members = self._configured
        if not configuration["committed"] or configuration["index"] <= index:
            return
        members = frozenset(
            self._names_by_id[server["id"]] for server in configuration["servers"] if server["id"] in self._names_by_id
        )
        self._configured = configuration["index"], members
        for peer in sorted((members - old_members) & self.unwanted):
            self.report_re_added(peer)
        self.server_groups.removed -= members - old_members
        self.server_groups.removed |= old_members - members
        self.removal_count += len(old_members - members)
        autopilot = status["autopilot"] if old_members - members else None  # Reading it computes a full status.
        for change in autopilot["wishes"] if autopilot else ():
            peer = self._names_by_id.get(change["id"], "")
            if change["does"] == "remove" and peer in old_members - members:
                self.say(f"autopilot removed {peer}")

    def _note_role(self, name: str, role: str, term: int) -> None:
        previous = self._last_roles[name]
        if previous == (role, term):
            return
        self._last_roles[name] = role, term
        if role == LEADER:
            self.report.elections += 1
            self.server_groups.history.elections.append(self.target.now())
        # Don't report a follower that only learns of a new term, or a server's initial follower role.
        old_role = previous[0] if previous else FOLLOWER
        if role != old_role and self._role_lines.should_report(name, role, old_role):
            if role == LEADER:
                self.sum_up_elections()
            self._on_output(Line(self.target.now(), f"{name} {role.upper()} term {term}", self.report.line, role=role))


class RunningCommand(Protocol):
    def pump(self, context: RunContext) -> None:
        """If the command has exited, check its exit code and remove it from `context.commands`. Raises Ended."""


class Ended(ClusterError):
    """Raised when a step can't run or has an unexpected result, which ends the run.

    `verdict` is the run's verdict, and `failed_check` names the check that failed, if any. `reason` is the full
    message. Its parts are `problem` (what went wrong), `advice` (what would help), and `state` (the servers' states).
    """

    is_from_background = False  # whether a background command failed, rather than the step that was running

    def __init__(
        self,
        verdict: Verdict,
        reason: str,
        failed_check: str = "",
        *,
        state: str = "",
        advice: str = "",
    ) -> None:
        self.verdict = verdict
        self.problem = reason
        self.state = state
        self.advice = advice
        self.reason = with_state(self.problem, state, advice)
        self.failed_check = failed_check
        super().__init__(self.reason)


class Unmatched(Ended):
    """Raised when a selector matches no server. `qualifier` is the step's own filter, such as " that is up"."""

    def __init__(self, selector: str, qualifier: str, *, state: str, advice: str) -> None:
        super().__init__(INVALID, f"'{selector}' doesn't match any server{qualifier}", state=state, advice=advice)
        self.selector = selector
        self.qualifier = qualifier


@dataclass(frozen=True, slots=True)
class Line:
    """One line of a run's output. `text` is for users. Code should read the other fields instead of parsing it.

    - `step`: the current step's line number in the file.
    - `verb`: the scenario keyword of the step or check that this line announces. Empty for all other lines.
    - `servers`: the servers that the announced step selected, if it has a selector.
    - `subject`: what the announced step acted on, as `text` shows it, such as `n1, n2` or `n1 -> n2`.
    - `role`: a server's new role, if this line reports a role change.
    """

    time_s: float
    text: str
    step: int = 0
    verb: str = ""
    servers: tuple[str, ...] = ()
    subject: str = ""
    role: str = ""

    @property
    def text_without_binding(self) -> str:
        """`text` without the suffix that shows the name bound by the step's `as` key."""
        before, _, after = _BINDING.partition("%s")
        return re.sub(rf"{re.escape(before)}\S+{re.escape(after)}$", "", self.text)


@dataclass(frozen=True, slots=True)
class SavedState:
    """A snapshot that an operator saved.

    `writes` holds the possible values of each variable that had been written. `began` and `ended` are the start and
    end times of the save request.
    """

    archive: bytes
    writes: Expected
    began: float
    ended: float
