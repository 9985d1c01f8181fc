"""Check that the cluster recovers once the faults have ended: the leader accepts commands and every server catches up.

A new command can hide a stuck follower, because it makes the leader send again. But a correct leader can't commit the
entries of earlier terms until it has an entry from its own term (section 5.4.2 of the Raft paper). So the catch-up
check sends a command only to a leader that hasn't committed anything in its term.
"""

from collections.abc import Callable, Sequence
from typing import Any, Final

from raftsim.base.phrases import listed
from raftsim.check.violation import InvariantViolated, Violation
from raftsim.grader.invariants.rules import CATCH_UP, SERVICE
from raftsim.grader.loading.client_commands import PROBE_WRITE
from raftsim.grader.loading.feature_declaration import READS
from raftsim.grader.loading.state_facts import ROLE, TERM
from raftsim.grader.simulating.cluster import UserCluster
from raftsim.grader.simulating.host import UserHost
from raftsim.grader.simulating.message_storms import MessageStorms
from raftsim.raft.messages import AppendReply
from raftsim.server.requests import OK, REFUSED, Command, Outcome, Query
from raftsim.sim.simulation import Simulation
from raftsim.trace import events
from raftsim.trace.events import Event

# The following durations are in election timeouts.
RECOVERY_DEADLINE: Final = 60.0
# The slowest correct leader takes one heartbeat to step back over each entry, and another to send the entry.
TIME_PER_ENTRY: Final = 2.0
STABLE_LEADER_TIME: Final = 5.0  # how long a server must remain leader to be considered stable
ATTEMPT_TIMEOUT: Final = 4.0  # how long a client waits before it tries another server
UNSEEN_ELECTION_TIME: Final = 20.0  # if roles aren't exposed, how long to wait before assuming that the leader changed


def current_leader(world: Simulation[UserHost]) -> UserHost | None:
    """Return the leader with the highest term, or None if there's no leader or roles aren't exposed."""
    leaders = [host for host in world.hosts.values() if host.leader_term is not None]
    return max(leaders, key=lambda host: (host.leader_term, host.name), default=None)


def _progress(host: UserHost) -> str:
    return f"{host.name} stopped at index {host.applied}" if host.applied else f"{host.name} applied nothing"


class Recovery:
    """The fault-free phase of a run. Each public method raises InvariantViolated if its deadline passes."""

    def __init__(self, world: Simulation[UserHost], cluster: UserCluster) -> None:
        self._world = world
        self._cluster = cluster
        self._unit_s = cluster.timeout_s
        self._minority: Sequence[str] = ()
        longest_log = len(cluster.applied) + cluster.unanswered
        self._allowance = RECOVERY_DEADLINE + (0.0 if cluster.is_impatient else TIME_PER_ENTRY * longest_log)
        applied = {name: host.applied for name, host in world.hosts.items()}
        self._storms = MessageStorms(applied, RECOVERY_DEADLINE * self._unit_s)
        if cluster.commands:  # otherwise, there's nothing to apply
            world.listeners[events.DELIVER].append(self._on_deliver)
            world.listeners[events.APPLY].append(self._on_apply)

    def await_stable_leader(self) -> None:
        """Wait until one server has remained the leader for STABLE_LEADER_TIME."""
        world = self._world
        deadline = self._deadline()
        while world.now < deadline:
            has_leader = world.run_until(lambda: current_leader(world) is not None, deadline - world.now)
            if has_leader and self.keeps_leader():
                return
        raise self._missed_deadline(SERVICE, "", "the cluster didn't elect a stable leader")

    def keeps_leader(self) -> bool:
        """Wait for up to STABLE_LEADER_TIME, and return whether the leader stayed the same."""
        return not self._world.run_until(self._leader_change(), STABLE_LEADER_TIME * self._unit_s)

    def kill_minority(self, names: Sequence[str]) -> None:
        """Kill these servers. Until they're restarted, only the others have to make progress."""
        self._minority = names
        for name in names:
            self._world.crash(name)

    def restart_minority(self) -> None:
        names, self._minority = self._minority, ()
        for name in names:
            self._world.restart(name)

    def await_catch_up(self) -> None:
        """Wait until every server has applied every entry that any server has applied."""
        self._commit_in_current_term()
        target = len(self._cluster.applied)
        deadline = self._deadline()
        while not self._all_apply(target, deadline):
            if self._world.now >= deadline:
                laggard = min(self._members(), key=lambda host: host.applied)
                problem = f"{_progress(laggard)} and didn't reach committed index {target}"
                raise self._missed_deadline(CATCH_UP, laggard.name, problem)
            self._commit_in_current_term()

    def serve(self, request: Command | Query) -> Outcome:
        """Send a request to the leader until it succeeds. If no leader is known, try each server in turn."""
        world = self._world
        deadline = self._deadline()
        was_accepted = False
        while world.now < deadline:
            leader = current_leader(world)
            for name in (leader.name,) if leader else world.names:
                outcome = self._attempt(name, request)
                if outcome is not None and outcome.kind == OK:
                    return outcome
                was_accepted = outcome is None or outcome.kind != REFUSED
            world.run(self._unit_s / 2)
        leader = current_leader(world)
        if leader is None:
            shows_roles = {TERM, ROLE} <= self._cluster.user.facts
            failure = "didn't elect a stable leader" if shows_roles else "didn't serve a client request"
            raise self._missed_deadline(SERVICE, "", f"the cluster {failure}")
        if isinstance(request, Query) and READS in self._cluster.user.facts:
            failure = "didn't answer a read"
        else:
            failure = "didn't apply a new command" if was_accepted else "didn't accept a command"
        raise self._missed_deadline(SERVICE, leader.name, f"{leader.name} is the leader but {failure}")

    def check_operations(self) -> frozenset[str]:
        """Check that an operator's requests complete, if there are any. Return the invariants that this exercised."""
        return frozenset()

    def check_removals(self) -> None:
        """Check that servers can be removed, if the membership can change."""

    def _members(self) -> list[UserHost]:
        """Return the servers that have to catch up."""
        return [host for name, host in self._world.hosts.items() if name not in self._minority]

    def _on_deliver(self, event: Event) -> None:
        self._storms.count_message()
        reply = event.subject
        if isinstance(reply, AppendReply) and self._storms.is_rejection_storm(event.time, reply):
            follower = self._world.hosts[reply.src]
            if follower in self._members():
                raise self._storm_violation(follower, reply.dst)

    def _on_apply(self, event: Event) -> None:
        subject: Any = event.subject
        index, _ = subject
        self._storms.note_apply(event.node, index)

    def _storm_violation(self, follower: UserHost, leader: str) -> InvariantViolated:
        invariant = CATCH_UP if follower.applied < len(self._cluster.applied) else SERVICE
        sentence = (
            f"{_progress(follower)} in a message storm, rejecting {leader}'s requests for at least "
            f"{RECOVERY_DEADLINE:g} election timeouts {self._circumstances()}"
        )
        return InvariantViolated(Violation(invariant, self._world.now, follower.name, sentence))

    def _commit_in_current_term(self) -> None:
        leader = current_leader(self._world)
        if leader is None or leader.applied_term != leader.leader_term:
            self.serve(PROBE_WRITE)

    def _all_apply(self, index: int, deadline: float) -> bool:
        """Wait until every server has applied `index`. Return False at the deadline, or if the leader changes."""
        world = self._world
        leader_changed = self._leader_change()
        wait_s = max(deadline - world.now, 0.0)
        if current_leader(world) is None:
            wait_s = min(wait_s, UNSEEN_ELECTION_TIME * self._unit_s)

        def caught_up() -> bool:
            return all(host.applied >= index for host in self._members())

        world.run_until(lambda: caught_up() or leader_changed(), wait_s)
        return caught_up()

    def _leader_change(self) -> Callable[[], bool]:
        """Return a function that reports whether the current leader has been replaced or has stepped down."""
        leader = current_leader(self._world)
        term = leader and leader.leader_term
        return lambda: current_leader(self._world) is not leader or (leader and leader.leader_term) != term

    def _attempt(self, name: str, request: Command | Query) -> Outcome | None:
        pending = self._world.submit(name, request)
        self._world.run_until(lambda: pending.outcome is not None, ATTEMPT_TIMEOUT * self._unit_s)
        return pending.outcome

    def _deadline(self) -> float:
        # Clogs end on their own schedule, which can be after the fault phase.
        start = max([self._world.now, *self._world.network.clogs.values()])
        return start + self._allowance * self._unit_s

    def _circumstances(self) -> str:
        return f"with only {listed(self._minority)} down" if self._minority else "after the last fault ended"

    def _missed_deadline(self, invariant: str, server: str, problem: str) -> InvariantViolated:
        silence = "" if self._cluster.payloads else ", and no server ever sent a message"
        sentence = f"{problem} within {self._allowance:g} election timeouts {self._circumstances()}{silence}"
        return InvariantViolated(Violation(invariant, self._world.now, server, sentence))
