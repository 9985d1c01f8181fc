"""Runs both fixtures' requests and membership changes as scenario steps, and checks their history."""

from math import inf
from typing import Any, Final

from raftsim import check
from raftsim.agent.config_values import MAX_SERVERS
from raftsim.faults.fault import AnyFault
from raftsim.faults.kinds.processes import Wipe
from raftsim.local_cluster.cluster import SELECTORS
from raftsim.local_cluster.errors import ClusterError
from raftsim.replicated.calls import Call
from raftsim.scenario.model.call_outcome import CallOutcome, request_for
from raftsim.scenario.model.direct_writes import written_value
from raftsim.scenario.model.membership import Configuration, PeerChange
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.scenario_model import Scenario
from raftsim.scenario.model.selectors import LEADER, named, numbered_follower
from raftsim.scenario.model.target import Target
from raftsim.scenario.model.variable_requests import ClientRequest, ReadVariable, WriteVariable
from raftsim.scenario.steps.attempts import AttemptChange, AttemptRequest, finish_attempt
from raftsim.scenario.steps.final_checks import RETRY_DELAY_S
from raftsim.scenario.steps.run_context import RunContext
from raftsim.scenario.steps.run_report import Report
from raftsim.server.requests import OK, REFUSED, Outcome
from raftsim.testing.deletions import Deletions, DeletionSource
from raftsim.testing.partial_history import PartialHistory

_FINAL_READ_S: Final = 1.0  # A test may end without a quorum, which shouldn't hold up the next test.
_ROLES: Final = {"leader": LEADER, "follower": numbered_follower("follower", 1)}


class Controller:
    """Implements the fixtures' methods of the same names. The coroutines only suspend if `target` does."""

    def __init__(self, target: Target, scenario: Scenario, deletions: DeletionSource) -> None:
        self._target = target
        self._deletions = deletions
        self._context = RunContext(target, Report(scenario.name, scenario.file, 0), lambda _: None)
        self._context.product = scenario.cluster.product
        self._history = PartialHistory(target.now)
        self._context.requests = self._history
        self._has_log_indexes = not scenario.on

    # Membership

    async def add_peer(self, within_s: float) -> PeerChange:
        if len(self._target.names) >= MAX_SERVERS:
            raise ClusterError(f"a cluster can have at most {MAX_SERVERS} servers")
        name = f"n{len(self._target.names) + 1}"
        return await self._attempt(AttemptChange("add", named(name), LEADER, within_s, new_servers=(name,)))

    async def change_peer(self, change: str, server: str, within_s: float) -> PeerChange:
        """Promote or remove a server. A role is resolved once there's a leader."""
        if server not in (choices := (*self._target.names, *SELECTORS)):
            raise ClusterError(f"unknown server {server!r} (choose from {', '.join(choices)})")
        return await self._attempt(AttemptChange(change, _ROLES.get(server, named(server)), LEADER, within_s))

    def configuration(self) -> Configuration:
        newest = self._observe().server_groups.configurations.newest()
        if newest is None:
            raise ClusterError("no server has reported a committed configuration yet")
        return Configuration.from_status(newest, self._target.ids)

    def commit_index(self) -> int:
        indexes = [status["commit_index"] for status in self._observe().statuses.values() if status is not None]
        if not indexes:
            raise ClusterError("no server is responding")
        return max(indexes)

    def was_removed(self, name: str) -> bool:
        """Return whether a server was seen as a member, and no longer is one."""
        return name in self._observe().server_groups.removed

    def note_fault(self, fault: AnyFault) -> None:
        """Record a fault that can excuse a lost write, such as wiping half of the voters."""
        if isinstance(fault, Wipe):
            self._observe()
        self._context.prepare_for(fault)
        if self._target.reference is not None and self._history.guaranteed_until < inf:
            self._target.reference.end()

    async def _attempt(self, attempt: AttemptChange) -> PeerChange:
        self._observe()
        result = await attempt.send(self._context)
        self._observe()  # The test may kill the only server that knows that the change is committed.
        return result

    def _observe(self) -> ObservedState:
        self._target.discard_statuses()
        return self._context.view()

    # Requests

    async def send[R](self, call: Call[R], within_s: float) -> CallOutcome[R]:
        if self._target.samples is None:
            raise ClusterError("this cluster runs the default state machine, so pass your class as machine=")
        return CallOutcome.of(await self._send(request_for(call), within_s, call))

    async def write(self, path: str, value: str, within_s: float) -> Outcome:
        return await self._send(WriteVariable(path, value), within_s)

    async def value(self, path: str, within_s: float) -> str | None:
        outcome = await self._read(path, within_s)
        if outcome.kind != OK:
            raise TimeoutError(f"can't read {path}: {outcome.reason}")
        return written_value(outcome.value["variable"])

    async def verify(self, within_s: float) -> None:
        paths = self._history.written_paths()
        if not paths:
            raise ClusterError("nothing to verify, because no write() was acknowledged")
        for path in paths:
            outcome = await self._read(path, within_s)
            if outcome.kind != OK:
                raise ClusterError(f"can't read {path} to verify it: {outcome.reason}")
        result = check.linearizable(self._history.without_foreign_values(), check.Map())
        if result.verdict != check.OK:
            raise ClusterError(f"verification failed: {result}")

    async def finish(self) -> None:
        """Check the history after a test. Raises ClusterError only for a result that the test can't have caused."""
        if not self._has_log_indexes or self._history.guaranteed_until < inf:
            return
        for path in self._history.written_paths():
            if self._observe().leader() is None or (await self._read(path, _FINAL_READ_S)).kind != OK:
                break
        indexes = self._history.missing_variable_indexes()
        server = self._most_suitable_server() if indexes else None
        deletions = self._deletions(server, indexes) if server else Deletions()
        result = check.linearizable(self._history.without_newer_versions(deletions), check.Map())
        if result.verdict == check.VIOLATED:
            raise ClusterError(f"the cluster lost a write or served a stale read: {result}")

    async def _read(self, path: str, within_s: float) -> Outcome:
        """Read a variable, retrying until the time is up."""
        deadline = self._target.now() + within_s
        while True:
            outcome = await self._send(ReadVariable(path), max(0.0, deadline - self._target.now()))
            if outcome.kind == OK or self._target.now() + RETRY_DELAY_S >= deadline:
                return outcome
            await self._context.spend(lambda _: False, RETRY_DELAY_S)

    async def _send(self, request: ClientRequest, within_s: float, call: Call[Any] | None = None) -> Outcome:
        """Send a request once."""
        if self._target.samples is not None and call is None:
            raise ClusterError("a custom state machine has no variables, so use call() or raftsim.client")
        server = self._most_suitable_server()
        if server is None:
            return finish_attempt(self._context, request, Outcome(REFUSED, reason="no servers are running"))
        return await AttemptRequest(request, named(server), within_s, call).send(self._context)

    def _most_suitable_server(self) -> str | None:
        """Return a running server, preferably a member that's neither paused nor isolated."""
        view = self._observe()
        groups = view.server_groups

        def suitability(name: str) -> tuple[bool, ...]:
            is_member = not groups.configurations.excludes(self._target.ids[name])
            return is_member, view.statuses[name] is not None, name not in groups.isolated, name == view.leader()

        return max(filter(self._target.is_up, self._target.names), key=suitability, default=None)
