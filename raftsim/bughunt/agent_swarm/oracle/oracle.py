"""Runs the users of a simulated cluster of agents, and checks what they observe."""

from collections import Counter
from collections.abc import Callable, Mapping
from math import inf
from typing import Any, Final

from raftsim.agent_sim.client_context import ClientContext
from raftsim.agent_sim.process import Process
from raftsim.agent_sim.world import AgentWorld
from raftsim.bughunt.agent_swarm.oracle.audit import Audit
from raftsim.bughunt.agent_swarm.oracle.http_api import HttpApi
from raftsim.bughunt.agent_swarm.oracle.index_audit import audit_recoveries
from raftsim.bughunt.agent_swarm.oracle.membership_audit import audit_membership
from raftsim.bughunt.agent_swarm.oracle.reply import Reply
from raftsim.bughunt.agent_swarm.oracle.results import FACTS
from raftsim.bughunt.agent_swarm.oracle.truth import Truth
from raftsim.bughunt.agent_swarm.oracle.user import User
from raftsim.bughunt.agent_swarm.oracle.users import create_user
from raftsim.bughunt.agent_swarm.oracle.writes import Requested
from raftsim.check.violation import Violation
from raftsim.trace.events import CONFIG, CRASH, FAULT, ROLE, START, Event

__all__ = ["FACTS", "HttpApi", "Oracle", "Reply"]

_CHANGES: Final = frozenset({FAULT, START, CRASH, ROLE, CONFIG})


class Oracle:
    """Create an oracle before entering `world`, and pass it every event.

    Set `token` to the management secret if ACLs are enabled. `addresses` has the names of the servers that users know.
    Every restore must go through `operator_api`, and only the oracle's users may write under `users/`.
    """

    def __init__(self, world: AgentWorld) -> None:
        self.token = ""
        self.addresses = list(world.names)
        self.changed_at = inf  # the time of the last of the _CHANGES, once users may rest
        self.truth = Truth(world)
        self.requested = Requested()
        self._users: dict[User, Process] = {}

    @property
    def facts(self) -> Counter[str]:
        return self.truth.results.facts

    @property
    def undecided(self) -> str:
        return self.truth.results.undecided

    def observe(self, event: Event) -> None:
        if event.kind == FAULT:
            self.truth.fewest_servers = min(self.truth.fewest_servers, len(self.addresses))
        if event.kind in _CHANGES and event.time > self.changed_at:
            self.changed_at = event.time
            for user in self._users:
                if user.is_resting:
                    self._call_in_process(user, user.wake)
        self.truth.observe(event)

    def let_users_rest(self) -> None:
        """From now on, let users slow down between faults, restarts, elections, and membership changes."""
        self.changed_at = self.truth.world.now

    def start_user(self, name: str, description: Mapping[str, Any]) -> None:
        """Start a user on the host `name`. Raises ValueError if the description is invalid."""
        user = create_user(name, description, self)
        self._users[user] = self.truth.world.spawn(user.run, name)

    def operator_api(self, context: ClientContext) -> HttpApi:
        return HttpApi(self, context, "operator")

    def nudge(self) -> None:
        """Wake some users early, so that they have requests in flight."""
        for user in self._users:
            self._call_in_process(user, user.nudge)

    def finish(self) -> None:
        """Make every user retry promptly until it succeeds. Call this after the final repair."""
        for user in self._users:
            self._call_in_process(user, user.finish)

    def stalled_users(self, since_s: float) -> list[str]:
        """Describe the users that haven't succeeded since `since_s`, and the watchers that are behind."""
        return [
            f"{user.name} ({user.habits.kind}), last result: {user.last_result}"
            for user, process in self._users.items()
            if process.is_alive and user.is_stalled(since_s)
        ]

    def stop_users(self) -> None:
        for user in self._users:
            self.truth.world.power_off(user.name)

    def check(self) -> Violation | None:
        """Return the run's earliest violation, if any. Call this once, at the end."""
        Audit(self.truth, self.requested).run()
        audit_recoveries(self.truth)
        audit_membership(self.truth, self.requested.changes)
        return self.truth.results.violation

    def _call_in_process(self, user: User, method: Callable[[], None]) -> None:
        process = self._users[user]
        if process.is_alive:
            process.loop.call_soon_threadsafe(method)
