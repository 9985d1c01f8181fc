"""Conditions for `until`, `check`, `throughout`, `always`, and `expect`.

Each key in a condition is a clause, and all clauses must hold. A clause tests server state, client results, or the
number of elections. A numeric clause without `node` applies to the leader.
"""

from bisect import bisect_left
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Protocol, runtime_checkable

from raftsim.raft.roles import FOLLOWER, PRE_CANDIDATE
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.model.target import Action
from raftsim.server.faults.message_match import Comparison
from raftsim.server.status_types import ServerStatus


@dataclass(frozen=True, slots=True)
class Condition:
    """A set of clauses that must all hold.

    `check` and `expect` also run `final_checks`, which send requests or check client histories.
    """

    text: str
    line: int
    clauses: tuple[Clause, ...]
    unchanged: tuple[Unchanged, ...] = ()  # only in `throughout`
    final_checks: tuple[Action, ...] = ()

    def holds(self, view: ObservedState) -> bool:
        return all(clause.holds(view) for clause in self.clauses)

    def measured(self, view: ObservedState) -> str:
        """Format the measured values of the failing clauses as a message suffix, or return "" if there are none."""
        values = [
            clause.measured(view) for clause in self.clauses if isinstance(clause, Measured) and not clause.holds(view)
        ]
        return f": {', '.join(values)}" if values else ""

    def leader(self, view: ObservedState) -> str:
        """Return the leader that matched this condition's `leader: one` clause."""
        return next(clause.leaders(view)[0] for clause in self.clauses if isinstance(clause, OneLeader))

    def pinned(self, view: ObservedState) -> Condition | None:
        """Return a copy in which each `unchanged` is replaced by its value in `view`, or None if a value is missing."""
        clauses: list[Clause] = list(self.clauses)
        for unchanged in self.unchanged:
            pinned = unchanged.pinned(view)
            if pinned is None:
                return None
            clauses += pinned
        return Condition(self.text, self.line, tuple(clauses))


class Clause(Protocol):
    def holds(self, view: ObservedState) -> bool: ...


@runtime_checkable
class Measured(Clause, Protocol):
    """A clause that tests a value that `View.describe` doesn't show."""

    def measured(self, view: ObservedState) -> str: ...


def _voters(status: ServerStatus) -> int | None:
    configuration = status["configuration"]
    if not configuration["committed"]:
        return None
    return sum(1 for server in configuration["servers"] if server["voter"])


NUMBERS: dict[str, Callable[[ServerStatus], int | None]] = {
    "term": lambda status: int(status["term"]),
    "committed": lambda status: int(status["commit_index"]),
    "applied": lambda status: int(status["applied_index"]),
    "last_index": lambda status: int(status["last_log_index"]),
    "voters": _voters,  # None until the configuration is committed
}


@dataclass(frozen=True, slots=True)
class OneLeader:
    """Exactly one server claims to be the leader, and it has committed an entry in its term.

    Servers that match `without` are ignored.
    """

    without: tuple[Selector, ...]

    def holds(self, view: ObservedState) -> bool:
        leaders = self.leaders(view)
        if len(leaders) != 1:
            return False
        status = view.statuses[leaders[0]]
        return status is not None and status["ready"]

    def leaders(self, view: ObservedState) -> list[str]:
        return view.leaders(tuple(name for selector in self.without for name in selector.find(view)))


@dataclass(frozen=True, slots=True)
class NoLeader:
    def holds(self, view: ObservedState) -> bool:
        return not view.leaders()


@dataclass(frozen=True, slots=True)
class LeaderIs:
    """The selected server is the only leader."""

    server: Selector

    def holds(self, view: ObservedState) -> bool:
        leaders = tuple(view.leaders())
        return bool(leaders) and leaders == self.server.find(view)


@dataclass(frozen=True, slots=True)
class Role:
    """Every selected server has one of these roles.

    A pre-candidate also matches `follower`, because it hasn't started a new term.
    """

    server: Selector
    roles: tuple[str, ...]

    def holds(self, view: ObservedState) -> bool:
        servers = self.server.find(view)
        return bool(servers) and all(self._has_role(view.statuses[name]) for name in servers)

    def _has_role(self, status: ServerStatus | None) -> bool:
        if status is None:
            return False
        role = status["role"]
        return role in self.roles or (role == PRE_CANDIDATE and FOLLOWER in self.roles)


@dataclass(frozen=True, slots=True)
class Relative:
    """A comparison against another server's value, such as `>= leader.committed - 10`."""

    sign: str
    server: Selector
    field: str
    plus: int

    def resolve(self, view: ObservedState) -> Comparison | None:
        """Resolve the comparison against `view`. Return None unless the selector yields exactly one distinct value."""
        values = {_field_value(view, name, self.field) for name in self.server.find(view)}
        value = values.pop() if len(values) == 1 else None
        return None if value is None else Comparison(self.sign, value + self.plus)


@dataclass(frozen=True, slots=True)
class Number:
    """Compares a numeric status field on every selected server, or on the leader if there is no selector."""

    server: Selector | None
    field: str
    comparison: Comparison | Relative

    def holds(self, view: ObservedState) -> bool:
        comparison = self.comparison.resolve(view) if isinstance(self.comparison, Relative) else self.comparison
        values = _values(view, self.server, self.field)
        if comparison is None or not values:
            return False
        return all(value is not None and comparison.holds(value) for value in values.values())


@dataclass(frozen=True, slots=True)
class Unchanged:
    """A numeric field that must keep the value it had at the start of the step."""

    server: Selector | None
    field: str

    def pinned(self, view: ObservedState) -> list[Number] | None:
        """Return clauses that pin the field to its value in `view`, or None if that value isn't available."""
        clauses = []
        for name, value in _values(view, self.server, self.field).items():
            if value is None:
                return None
            # Without a selector, the clause applies to whichever server is the leader, even after an election.
            selector = None if self.server is None else _exactly(name)
            clauses.append(Number(selector, self.field, Comparison("==", value)))
        return clauses or None


@dataclass(frozen=True, slots=True)
class Converged:
    """The cluster has converged.

    There is exactly one leader, and every member of its configuration is up, has the same log, and has committed and
    applied all of it.
    """

    def holds(self, view: ObservedState) -> bool:
        leaders = view.leaders()
        members = [view.statuses[name] for name in view.members(leaders[0])] if len(leaders) == 1 else []
        return bool(members) and len({_progress(status) for status in members}) == 1 and _settled(members[0])


@dataclass(frozen=True, slots=True)
class Held:
    """Compares the number of messages waiting in a hold."""

    hold: str
    comparison: Comparison

    def holds(self, view: ObservedState) -> bool:
        return self.comparison.holds(view.server_groups.held[self.hold])


def _exactly(name: str) -> Selector:
    return Selector(name, lambda _: (name,))


def _progress(status: ServerStatus | None) -> tuple[int, ...] | None:
    if status is None:
        return None
    return status["last_log_term"], status["last_log_index"], status["commit_index"], status["applied_index"]


def _settled(status: ServerStatus | None) -> bool:
    return status is not None and status["last_log_index"] == status["commit_index"] == status["applied_index"]


def _values(view: ObservedState, server: Selector | None, field: str) -> dict[str, int | None]:
    if server is None and field == "voters" and view.configuration() is None:
        return {}  # A deposed leader's configuration isn't the cluster's.
    names = server.find(view) if server is not None else tuple(view.leaders()[:1])
    return {name: _field_value(view, name, field) for name in names}


def _field_value(view: ObservedState, name: str, field: str) -> int | None:
    status = view.statuses[name]
    return None if status is None else NUMBERS[field](status)


@dataclass(frozen=True, slots=True)
class OperatorResponseCheck:
    """A final check that the operator API returns the expected response.

    The other final checks are in ../steps/final_checks.py.
    """

    request: Action

    async def execute(self, context: Any) -> None:
        await self.request.execute(context)


@dataclass(frozen=True, slots=True)
class Acked:
    """Compares the number of acknowledged operations that a client group started after the `since` step."""

    client: str
    comparison: Comparison
    since: str | None

    def holds(self, view: ObservedState) -> bool:
        return self.comparison.holds(self._count(view))

    def measured(self, view: ObservedState) -> str:
        return f"the acknowledged count for {self.client} is {self._count(view)}"

    def _count(self, view: ObservedState) -> int:
        history = view.server_groups.history
        return history.client_results[self.client].acked(history.since(self.since))


@dataclass(frozen=True, slots=True)
class Unavailable:
    """The longest time that a client group went without any response is within the given limits."""

    client: str
    min_s: float
    max_s: float
    since: str | None

    def holds(self, view: ObservedState) -> bool:
        return self.min_s <= self._gap_s(view) <= self.max_s

    def measured(self, view: ObservedState) -> str:
        return f"{self.client} waited {self._gap_s(view):.3g} s for a response"

    def _gap_s(self, view: ObservedState) -> float:
        history = view.server_groups.history
        return history.client_results[self.client].longest_gap(history.since(self.since))


@dataclass(frozen=True, slots=True)
class Latency:
    """A client group's latency at a given percentile is within the given limits.

    `share` is the percentile as a fraction, and `name` is its label, such as `p99`. An operation that got no response
    is timed until the group's next response.
    """

    client: str
    name: str
    quantile: float
    min_s: float
    max_s: float
    since: str | None

    def holds(self, view: ObservedState) -> bool:
        duration_s = self._duration_s(view)
        return duration_s is not None and self.min_s <= duration_s <= self.max_s

    def measured(self, view: ObservedState) -> str:
        duration_s = self._duration_s(view)
        return (
            "no operations have started"
            if duration_s is None
            else f"{self.name} is {round(duration_s * 1000, 1):,g} ms"
        )

    def _duration_s(self, view: ObservedState) -> float | None:
        history = view.server_groups.history
        return history.client_results[self.client].latency(history.since(self.since), self.quantile)


@dataclass(frozen=True, slots=True)
class Elections:
    comparison: Comparison
    since: str | None

    def holds(self, view: ObservedState) -> bool:
        return self.comparison.holds(self._count(view))

    def measured(self, view: ObservedState) -> str:
        return f"the election count is {self._count(view)}"

    def _count(self, view: ObservedState) -> int:
        history = view.server_groups.history
        since = history.since(self.since)
        return len(history.elections) - bisect_left(history.elections, since)
