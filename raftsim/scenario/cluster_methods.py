"""The methods that every Python cluster has. Whatever changes the cluster runs as a scenario step."""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import TYPE_CHECKING, Any, Final, overload

from raftsim.agent.client_environment import client_environment
from raftsim.machine.variables import put_command
from raftsim.replicated.calls import Call, RemoteMethod
from raftsim.scenario.fault_shorthand import FaultShorthand
from raftsim.scenario.language import read_conditions
from raftsim.scenario.language.argument_types import Duration, Servers
from raftsim.scenario.language.attempt_steps import request_value
from raftsim.scenario.language.condition_types import Condition
from raftsim.scenario.language.problems import BadScenario
from raftsim.scenario.language.read_steps import VERBS
from raftsim.scenario.language.waiting import waiting
from raftsim.scenario.language.yaml_output import duration
from raftsim.scenario.model.call_outcome import CallOutcome, request_for
from raftsim.scenario.model.direct_writes import written_value
from raftsim.scenario.model.membership import Configuration, PeerChange
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.reachability import best_entry_point, can_elect, has_quorum
from raftsim.scenario.model.scenario_model import Scenario, Step
from raftsim.scenario.model.selectors import named
from raftsim.scenario.model.target import TargetError
from raftsim.scenario.model.variable_requests import ITEM, NAMESPACE, ClientRequest, ReadVariable, WriteVariable
from raftsim.scenario.step_parser import StepParser
from raftsim.scenario.steps import run_phases
from raftsim.scenario.steps.attempts import AttemptChange, AttemptRequest, finish_attempt
from raftsim.scenario.steps.run_context import Ended, RunContext
from raftsim.scenario.steps.run_report import INVALID, LIVENESS, VACUOUS
from raftsim.server.requests import OK, REFUSED, Command, Outcome, Query
from raftsim.server.status_types import ServerStatus
from raftsim.trace.timeline.figures import Figures

if TYPE_CHECKING:
    from raftsim.local_cluster.cluster import LocalCluster
    from raftsim.local_cluster.cluster_status import NodeStatus

POLL_S: Final = 0.01
# Without `within` or `default_within`, a request gives up early. A property test sends many that get no response.
_REQUEST_S: Final = 1.0
_VALUE_S: Final = 5.0
_REPAIR_S: Final = 60
_FIRST_PAUSE_S: Final = 0.05  # A recording has a step for each pause between retries, so they get longer.
_LONGEST_PAUSE_S: Final = 0.4


class ClusterMethods(FaultShorthand):
    """A cluster whose steps run in `context`. Subclasses add what only their world has."""

    def __init__(self, context: RunContext, scenario: Scenario) -> None:
        # Use this for random choices, so that the same seed reproduces the same run.
        self.rng = context.random_for("program")
        self.seed = context.report.seed
        self._context = context
        self._scenario = scenario
        self._parser = StepParser(scenario, context.target)

    # Requests

    def call[**P, R](self, method: RemoteMethod[P, R], /, *args: P.args, **kwargs: P.kwargs) -> CallOutcome[R]:
        """Call a command or query of a `Replicated` class, as in `call(Bank.balance, "alice")`."""
        return self.send(Call(method, *args, **kwargs))

    def send[R](self, call: Call[R], within: Duration | None = None, *, via: str | None = None) -> CallOutcome[R]:
        """Like `call`, but with the options of `command`."""
        return self._block(self._send(call, within, via))

    @waiting
    async def command(self, data: bytes, within: Duration | None = None, *, via: str | None = None) -> Outcome:
        """Send a command to the state machine through the server `via`, or else the best connected member.

        The outcome's `kind` is "ok" if the command succeeded, in which case `value` holds the state machine's result.
        It's "refused" if the command definitely had no effect. Otherwise it's "unknown", which includes timing out
        after `within`.
        """
        return await self._submit(Command(data), within, via)

    @waiting
    async def query(self, query: tuple[Any, ...], within: Duration | None = None, *, via: str | None = None) -> Outcome:
        """Send a linearizable query to the state machine. See `command` for the possible outcomes."""
        return await self._submit(Query(query), within, via)

    @waiting
    async def write(
        self, path: str, value: str, within: Duration | None = None, *, via: str | None = None, cas: int | None = None
    ) -> Outcome:
        """Write a Nomad variable, which `verify` and `acked: present` read back. See `command` for the outcomes.

        With `cas`, the outcome is a `conflict` unless that's the index of the variable's last write, or 0 for a new
        variable. The index is in the outcome's `value["index"]`.
        """
        if cas is not None and (self._scenario.has_custom_machine or self._scenario.on):
            raise TargetError("cas requires raftsim's servers with the default state machine")
        self._require_variables()
        if cas is None:
            return await self._submit(WriteVariable(path, value), within, via)
        command = Command(put_command(NAMESPACE, path, {ITEM: value}, cas, int(self.now * 1e9)))
        return await self._submit(command, within, via)

    @waiting
    async def value(self, path: str, within: Duration | None = None, *, via: str | None = None) -> str | None:
        """Return the value stored by `write`, or None. Retries a failed read, and then raises TimeoutError."""
        self._require_variables()
        outcome = await self._read(path, self._seconds(within, self._scenario.cluster.given_within_s or _VALUE_S), via)
        if outcome.kind != OK:
            raise TimeoutError(f"can't read {path}: {outcome.reason}")
        return written_value(outcome.value["variable"])

    def _require_variables(self) -> None:
        if self._scenario.has_custom_machine:
            raise TargetError("a custom state machine has no variables, so use call() or command()")

    async def _send[R](self, call: Call[R], within: Duration | None, via: str | None) -> CallOutcome[R]:
        if not self._scenario.has_custom_machine:
            raise TargetError("this cluster runs the default state machine, so pass your class as machine=")
        return CallOutcome.of(await self._submit(request_for(call), within, via, call))

    async def _read(self, path: str, within_s: float, via: str | None = None) -> Outcome:
        """Read a variable, retrying until the time is up."""
        slack = self._context.target.slack
        deadline = self.now + within_s * slack
        pause_s = _FIRST_PAUSE_S
        while True:
            outcome = await self._submit(ReadVariable(path), within_s, via)
            within_s = round((deadline - self.now - pause_s) / slack, 3)
            if outcome.kind == OK or within_s <= 0:
                return outcome
            await self._execute("run", pause_s, {})
            pause_s = min(2 * pause_s, _LONGEST_PAUSE_S)

    async def _submit(
        self, request: ClientRequest, within: Duration | None, via: str | None, call: Call[Any] | None = None
    ) -> Outcome:
        within_s = self._seconds(within, self._scenario.cluster.given_within_s or _REQUEST_S)
        if via is None:
            via = self._entry_point()
            if via is None:
                return finish_attempt(self._context, request, Outcome(REFUSED, reason="no servers are running"))
            selector = named(via)
        else:
            selector = self._parser.parse(lambda field, names: names.selector(field), via)
            self._context.target.discard_statuses()  # `_entry_point` also does this, and a second poll would be slow.
        # This bypasses the parser, so that the server is the one to reject an invalid request.
        with self._recorded(lambda: {"attempt": request_value(request), "via": via, "within": duration(within_s)}):
            attempt = AttemptRequest(request, selector, within_s, call)
            run_phases.record_step(self._context, Step(self._parser.line(), "attempt", attempt))
            return await attempt.send(self._context)

    def _entry_point(self) -> str | None:
        """Return the server for a request without `via`, or None if every server is down."""
        target = self._context.target
        return best_entry_point(self._observe(), filter(target.is_up, target.names))

    # Membership

    @waiting
    async def add_peer(self, *, via: str | None = None, within: Duration | None = None) -> PeerChange:
        """Start a new server and request that it's added as a non-voter. The result has the server's name."""
        return await self._change({"add": 1}, within, via)

    @waiting
    async def promote_peer(self, server: str, *, via: str | None = None, within: Duration | None = None) -> PeerChange:
        """Wait for a non-voter to catch up, and request that it becomes a voter."""
        return await self._change({"promote": server}, within, via)

    @waiting
    async def remove_peer(self, server: str, *, via: str | None = None, within: Duration | None = None) -> PeerChange:
        """Request that a server is removed, without stopping it. Unlike `remove`, this accepts any outcome."""
        return await self._change({"remove": server}, within, via)

    def configuration(self) -> Configuration:
        """Return the newest committed configuration that any server has reported.

        Raises TargetError if there isn't one yet, which is possible until the first leader is elected.
        """
        newest = self._observe().server_groups.configurations.newest()
        if newest is None:
            raise TargetError("no server has reported a committed configuration yet")
        return Configuration.from_status(newest, self._context.target.ids)

    def commit_index(self) -> int:
        """Return the highest commit index of the servers that respond. Raises TargetError if none do."""
        indexes = [status["commit_index"] for _, status in self._observe().responding]
        if not indexes:
            raise TargetError("no server is responding")
        return max(indexes)

    async def _change(self, request: dict[str, Any], within: Duration | None, via: str | None) -> PeerChange:
        options = {key: value for key, value in (("via", via), ("within", within)) if value is not None}
        step, field = self._parser.step({"attempt": request, **options})
        assert isinstance(step.action, AttemptChange)
        self._before_step(step, request)
        with self._recorded(field.plain):
            run_phases.start_step(self._context, step)
            change = await step.action.send(self._context)
        self._observe()  # The caller may kill the only server that knows that the change is committed.
        return change

    # Generated steps

    @waiting
    async def fault(self, step: dict[str, Any]) -> None:
        """Run a step, such as one from `faults()`, or do nothing if it's currently impossible."""
        await self._try_step(step)

    @waiting
    async def try_step(self, step: dict[str, Any]) -> bool:
        """Run a step like `fault`, and return whether it was possible."""
        return await self._try_step(step)

    async def _try_step(self, step: dict[str, Any]) -> bool:
        verb = next((key for key in step if key in VERBS), next(iter(step), ""))
        try:
            with self._context.skipping_ineffective_steps():
                await self._execute(verb, step.get(verb), {key: value for key, value in step.items() if key != verb})
        except Ended as end:
            if end.verdict not in (INVALID, VACUOUS) or end.is_from_background:
                raise
            return False
        return True

    # Waiting

    @waiting
    async def wait_for_leader(
        self, other_than: Servers = "", timeout_s: Duration | None = None, *, within: Duration | None = None
    ) -> str:
        """Wait for a single leader that can reach a majority, ignoring `other_than`, and return its name."""
        return await self._wait_for_leader(other_than, timeout_s if within is None else within)

    async def _wait_for_leader(self, other_than: Servers = "", within: Duration | None = None) -> str:
        context = self._context
        excluded = self._servers(other_than) if other_than else ()
        condition = {"leader": "one", "not": list(excluded)} if excluded else {"leader": "one"}
        within_s = self._seconds(within, context.default_within_s)
        deadline = self.now + within_s * context.target.slack
        pause_s = _FIRST_PAUSE_S
        while True:
            await self._execute("until", condition, {} if within is None else {"within": within})
            view = context.last_view  # Another thread may have replaced the one that had a leader.
            if (leaders := view.leaders(excluded)) and has_quorum(view, leaders[0]):
                return leaders[0]
            within = round((deadline - self.now - pause_s) / context.target.slack, 3)
            if within <= 0:
                problem = f"no leader has a quorum after {context.limit(within_s)}"
                raise context.violated(problem, LIVENESS, advice=context.advisor().on_quorum())
            await self._execute("run", pause_s, {})  # A leader takes a while to notice that it has lost its quorum.
            pause_s = min(2 * pause_s, _LONGEST_PAUSE_S)

    @waiting
    async def wait_until(
        self,
        condition: Callable[[], object],
        timeout_s: Duration | None = None,
        what: str = "",
        *,
        within: Duration | None = None,
    ) -> None:
        """Wait until the function `condition` returns true. On a `VirtualCluster`, it may be an async function.

        Raises Ended after the timeout, with a message that starts with `what`.
        """
        timeout_s = self._seconds(timeout_s if within is None else within, self._context.default_within_s)
        deadline = self.now + timeout_s * self._context.target.slack
        while not await self._is_met(condition, max(deadline - self.now, POLL_S)):
            if self.now > deadline:
                problem = f"{what or 'the condition is still false'} after {self._context.limit(timeout_s)}"
                raise self._context.violated(problem, LIVENESS)
            await self._execute("run", POLL_S, {})

    async def _is_met(self, condition: Callable[[], object], _timeout_s: float) -> bool:
        return bool(condition())

    @waiting
    async def repair(self) -> None:
        """Clear all faults, start the servers that are down, and wait for the members to converge."""
        await self._execute("clear_faults", value=True, options={})
        await self._converge()

    @waiting
    async def settle(self) -> None:
        """End the faults of a search with `faults=`, and let the servers recover. Without a search, do nothing."""
        await self._settle()

    async def _settle(self) -> None:
        """Only a cluster that serves a program in virtual time can be searched."""

    async def _converge(self) -> None:
        # The servers look converged until a pending membership change reaches the log.
        deadline = self.now + _REPAIR_S
        waits = iter(("50ms", "500ms"))
        while self.now < deadline and any(ticket.reply is None for ticket in self._context.attempted_changes):
            await self._execute("run", next(waits, "2s"), {})
        await self._execute("until", {"converged": True}, {"within": f"{_REPAIR_S}s"})

    # Observations

    @property
    def now(self) -> float:
        """The number of seconds since the start. A simulated cluster uses virtual time."""
        return self._context.target.now()

    @property
    def leader(self) -> str | None:
        """The leader with the highest term, or None. Live servers first get time to finish an election."""
        if self._may_be_electing():
            self._block(self._finish_election())
            return self._context.last_view.leader()
        return self._context.view().leader()

    def _may_be_electing(self) -> bool:
        """Return whether an election that the caller can't know about may be in progress."""
        return self._context.is_live

    async def _finish_election(self) -> None:
        def is_decided(view: ObservedState) -> bool:
            leader = view.leader()
            return (leader is not None and has_quorum(view, leader)) or not can_elect(view)

        self._context.target.discard_statuses()
        await self._context.wait(is_decided, self._context.default_within_s)

    @overload
    def status(self) -> list[NodeStatus]: ...
    @overload
    def status(self, name: str) -> ServerStatus | None: ...
    # The quotes let `inspect.signature` work, although NodeStatus is imported lazily.
    def status(self, name: str | None = None) -> "list[NodeStatus] | ServerStatus | None":  # noqa: UP037
        """Return a server's GET /v1/raftsim/status, or None if it isn't responding. Without a name, list all servers.

        Each item in the list has a server's `name`, `process`, `role`, `term`, and `membership`, and that status as
        `raft`.
        """
        if name is None:
            return self._statuses()
        server = self._server(name)
        status = self._observe().statuses[server]
        # Return a copy, because a simulated server's status is updated in place.
        return None if status is None else dict(status.items())  # type: ignore[return-value]

    def _statuses(self) -> list[NodeStatus]:
        # A browser has no processes, which these modules need.
        from raftsim.agent.process import DEAD, PAUSED, RUNNING  # noqa: PLC0415
        from raftsim.local_cluster.cluster_status import NodeStatus  # noqa: PLC0415
        from raftsim.local_cluster.membership import with_membership  # noqa: PLC0415

        if local := self._local_cluster:
            return local.status()
        target = self._context.target

        def status_of(name: str) -> NodeStatus:
            process = (
                DEAD if not target.is_up(name) else PAUSED if target.fault_table.world.is_paused(name) else RUNNING
            )
            raft = self.status(name) if process == RUNNING else None
            return NodeStatus(name, None, process, self._url(name).removeprefix("http://"), target.address(name), raft)

        former = {*self._scenario.cluster.names, *self._observe().server_groups.removed}
        return with_membership([*map(status_of, target.names)], target.ids, lambda name, _: name in former)

    def figures(self) -> Figures:
        """Return the outages so far, each with its start, length, and fault, and the longest write stall."""
        return self._context.figures()

    def holds(self, wish: Condition) -> bool:
        """Return whether the condition `wish` currently holds. Raises BadScenario if it's invalid."""
        self._context.check_commands()
        return self._parser.parse(read_conditions.condition, wish).holds(self._observe())

    def pick(self, servers: Servers, *, as_: str) -> tuple[str, ...]:
        """Bind a name to the selected servers, and return them."""
        self._block(self._execute("pick", servers, {"as_": as_}))
        return self._context.server_groups.bound[as_]

    # Addresses

    @property
    def address(self) -> str:
        """The URL of the leader's HTTP API, suitable for NOMAD_ADDR. Raises ClusterError if `leader` is None."""
        return self.http_address(self.leader or "leader")

    def http_address(self, name: str) -> str:
        """Return the URL of a server's HTTP API. Raises TargetError if no program can reach the server."""
        if url := self._url(self._server(name)):
            return url
        raise TargetError(
            "a program can only reach simulated servers through simulate(), the virtual_cluster fixture, or a property "
            "test's cluster"
        )

    def environment(self, name: str = "leader") -> dict[str, str]:
        """Return the environment variables that point a client at this server, such as NOMAD_ADDR or VAULT_TOKEN."""
        url = self.http_address(name)
        local = self._local_cluster
        return local.environment(url.removeprefix("http://")) if local else client_environment(url)

    def rpc_address(self, name: str) -> str:
        """Return a server's address in the Raft configuration, which peers and `raftsim.client` connect to."""
        return self._context.target.address(self._server(name))

    def raft_id(self, name: str) -> str:
        """Return a server's Raft ID, which is its address in Raft protocol 2 and a UUID in protocol 3."""
        return self._context.target.ids[self._server(name)]

    def _url(self, server: str) -> str:
        """Return the URL of a server's HTTP API, or "" if it has none."""
        local = self._local_cluster
        return f"http://{local.nodes[server].plan.http_address}" if local else ""

    @property
    def _local_cluster(self) -> LocalCluster | None:
        return getattr(self._context.target.faults, "cluster", None) if self._context.is_live else None

    # Internals

    async def _execute(self, verb: str, value: Any, options: dict[str, Any]) -> tuple[str, ...]:
        step, field = self._parser.step({verb: value, **{key.removesuffix("_"): item for key, item in options.items()}})
        self._before_step(step, value)
        self._context.announced = ()
        with self._recorded(field.plain):
            await self._run_step(step)
        return self._context.announced

    def _before_step(self, step: Step, value: Any) -> None:
        """Observe a valid step and its value, or raise TargetError to reject it."""

    async def _run_step(self, step: Step) -> None:
        await run_phases.execute(self._context, step)

    def _recorded(self, _step: Callable[[], dict[str, Any]], /) -> AbstractContextManager[None]:
        """Return the context in which a step or a request runs."""
        return nullcontext()

    def _observe(self) -> ObservedState:
        self._context.target.discard_statuses()
        return self._context.view()

    def _server(self, name: str) -> str:
        """Return the server to observe. That's no step, so it mustn't draw from the steps' random numbers."""
        if name in self._context.target.names:
            return name
        server, *others = self._servers("follower:1" if name == "follower" else name)
        if others:
            raise BadScenario.because(f"expected one server, but {name!r} selects {len(others) + 1} servers")
        return server

    def _host(self, name: str) -> str:
        return name if name in self._parser.other_hosts else self._server(name)

    def _servers(self, servers: Servers) -> tuple[str, ...]:
        self._context.target.discard_statuses()
        return self._context.find(self._parser.parse(lambda field, names: names.stable_selector(field), servers))

    def _seconds(self, time: Duration | None, default_s: float = 0.0) -> float:
        if time is None:
            return default_s
        if isinstance(time, int | float):
            return time
        return self._parser.parse(lambda field, _: field.duration_s(), time)
