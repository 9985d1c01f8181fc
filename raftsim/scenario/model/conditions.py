"""Conditions for `until`, `check`, `throughout`, `always`, and `expect`.

Each key in a condition is a clause, and all clauses must hold. A clause tests server state, client results, or the
number of elections. A numeric clause without `node` applies to the leader.
"""

from bisect import bisect_left
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from math import inf
from typing import Any, Final, Protocol

from raftsim.base.phrases import listed
from raftsim.raft.roles import FOLLOWER, PRE_CANDIDATE
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.model.target import Action
from raftsim.server.faults.message_match import Comparison
from raftsim.server.status_types import ServerStatus

_NOT_RESPONDING: Final = "unknown (no response)"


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

    def mismatches(self, view: ObservedState) -> str:
        """Describe the clauses that don't hold, as a message suffix such as `: term is 2 on n1, expected 3`."""
        found = dict.fromkeys(clause.mismatch(view) for clause in self.clauses if not clause.holds(view))
        return f": {'; '.join(found)}" if found else ""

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

    def mismatch(self, view: ObservedState) -> str:
        """Say what was observed and what was expected. The clause must not hold."""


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

    def mismatch(self, view: ObservedState) -> str:
        leaders = self.leaders(view)
        if len(leaders) == 1:
            return f"leader is {leaders[0]}, but it hasn't committed an entry in its term"
        excluded = self._excluded(view)
        return _wrong_leaders(view, f"one other than {listed(excluded)}" if excluded else "one")

    def leaders(self, view: ObservedState) -> list[str]:
        return view.leaders(self._excluded(view))

    def _excluded(self, view: ObservedState) -> tuple[str, ...]:
        return tuple(name for selector in self.without for name in selector.find(view))


@dataclass(frozen=True, slots=True)
class NoLeader:
    def holds(self, view: ObservedState) -> bool:
        return not view.leaders()

    def mismatch(self, view: ObservedState) -> str:
        return _wrong_leaders(view, "none")


@dataclass(frozen=True, slots=True)
class LeaderIs:
    """The selected server is the only leader."""

    server: Selector

    def holds(self, view: ObservedState) -> bool:
        leaders = tuple(view.leaders())
        return bool(leaders) and leaders == self.server.find(view)

    def mismatch(self, view: ObservedState) -> str:
        return _wrong_leaders(view, listed(self.server.find(view)) or self.server.text)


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

    def mismatch(self, view: ObservedState) -> str:
        statuses = {name: view.statuses[name] for name in self.server.find(view)}
        wrong = {
            name: _NOT_RESPONDING if status is None else status["role"]
            for name, status in statuses.items()
            if not self._has_role(status)
        }
        return f"role is {_by_server(wrong) or _no_match(self.server)}, expected {listed(self.roles, 'or')}"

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

    def expected(self, view: ObservedState) -> str:
        """Format the comparison to follow the word "expected", as in `>= 5 (leader.committed - 10)`."""
        offset = f" {'+' if self.plus > 0 else '-'} {abs(self.plus)}" if self.plus else ""
        source = f"{self.server.text}.{self.field}{offset}"
        if comparison := self.resolve(view):
            return f"{expected_number(comparison)} ({source})"
        values = {name: _field_text(view, name, self.field) for name in self.server.find(view)}
        found = _by_server(values) or _no_match(self.server)
        return f"{self.sign} {source}, but that {self.field} is {found}".removeprefix("== ")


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

    def mismatch(self, view: ObservedState) -> str:
        if isinstance(self.comparison, Relative):
            comparison, expected = self.comparison.resolve(view), self.comparison.expected(view)
        else:
            comparison, expected = self.comparison, expected_number(self.comparison)
        return f"{self.field} is {self._observed(view, comparison)}, expected {expected}"

    def _observed(self, view: ObservedState, comparison: Comparison | None) -> str:
        """Describe the values that don't satisfy the comparison."""
        wrong = {
            name: _field_text(view, name, self.field)
            for name, value in _values(view, self.server, self.field).items()
            if value is None or comparison is None or not comparison.holds(value)
        }
        if self.server is not None:
            return _by_server(wrong) or _no_match(self.server)
        leader = view.leader()
        if leader is None:
            return "unknown (there's no leader)"
        return wrong.get(leader, f"unknown ({leader}'s configuration is uncommitted or outdated)")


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
        return bool(members) and _settled(members[0]) and len({_progress(status) for status in members}) == 1

    def mismatch(self, view: ObservedState) -> str:
        leaders = view.leaders()
        if len(leaders) != 1:
            return _wrong_leaders(view, "one")
        members = view.members(leaders[0])
        if silent := [name for name in members if view.statuses[name] is None]:
            return f"{listed(silent)} {'is' if len(silent) == 1 else 'are'} not responding"
        if not members:
            return f"{leaders[0]}'s configuration has no known servers"
        last_index = _field_value(view, leaders[0], "last_index")
        for field in ("last_index", "committed", "applied"):
            values = {name: _field_value(view, name, field) for name in members}
            if wrong := {name: str(value) for name, value in values.items() if value != last_index}:
                return f"{field} is {_by_server(wrong)}, expected {last_index} (leader.last_index)"
        return f"the members' entries at index {last_index} have different terms"


@dataclass(frozen=True, slots=True)
class Held:
    """Compares the number of messages waiting in a hold."""

    hold: str
    comparison: Comparison

    def holds(self, view: ObservedState) -> bool:
        return self.comparison.holds(view.server_groups.held[self.hold])

    def mismatch(self, view: ObservedState) -> str:
        count = view.server_groups.held[self.hold]
        return f"held is {count} for {self.hold}, expected {expected_number(self.comparison)}"


@dataclass(frozen=True, slots=True)
class Exited:
    """The commands with this name have exited. An unexpected exit code ends the run before this can hold."""

    command: str

    def holds(self, view: ObservedState) -> bool:
        return view.server_groups.history.running_commands.get(self.command) == 0

    def mismatch(self, view: ObservedState) -> str:
        has_started = self.command in view.server_groups.history.running_commands
        return f"{self.command} {'is still running' if has_started else "hasn't started"}"


def expected_number(comparison: Comparison) -> str:
    """Format a comparison to follow the word "expected", as in `3` or `>= 3`."""
    return str(comparison).removeprefix("== ")


def _expected_range(low: float, high: float, unit: str) -> str:
    limits = [f"at least {low:,g} {unit}"] if low > 0 else []
    return " and ".join([*limits, f"at most {high:,g} {unit}"] if high < inf else limits) or "any value"


def _wrong_leaders(view: ObservedState, expected: str) -> str:
    return f"leader is {listed(view.leaders()) or 'none'}, expected {expected}"


def _no_match(selector: Selector) -> str:
    return f"unknown ('{selector.text}' doesn't match any server)"


def _by_server(values: Mapping[str, str]) -> str:
    """Format the servers' values, as in `2 on n1, n2 and 3 on n3`."""
    servers: dict[str, list[str]] = {}
    for name, value in values.items():
        servers.setdefault(value, []).append(name)
    return " and ".join(f"{value} on {', '.join(names)}" for value, names in servers.items())


def _field_text(view: ObservedState, name: str, field: str) -> str:
    status = view.statuses[name]
    if status is None:
        return _NOT_RESPONDING
    value = NUMBERS[field](status)
    if field != "voters":
        return str(value)
    if value is None:
        return "unknown (uncommitted)"
    ids = [server["id"] for server in status["configuration"]["servers"] if server["voter"]]
    return f"{value} ({', '.join(sorted(view.names_by_id.get(id, id) for id in ids))})"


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

    def mismatch(self, view: ObservedState) -> str:
        return f"acked is {self._count(view)} for {self.client}, expected {expected_number(self.comparison)}"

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

    def mismatch(self, view: ObservedState) -> str:
        expected = _expected_range(self.min_s, self.max_s, "s")
        return f"{self.client} waited {self._gap_s(view):.3g} s for a response, expected {expected}"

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

    def mismatch(self, view: ObservedState) -> str:
        duration_s = self._duration_s(view)
        observed = "unknown (no operations)" if duration_s is None else f"{round(duration_s * 1000, 1):,g} ms"
        expected = _expected_range(self.min_s * 1000, self.max_s * 1000, "ms")
        return f"{self.name} is {observed} for {self.client}, expected {expected}"

    def _duration_s(self, view: ObservedState) -> float | None:
        history = view.server_groups.history
        return history.client_results[self.client].latency(history.since(self.since), self.quantile)


@dataclass(frozen=True, slots=True)
class Elections:
    comparison: Comparison
    since: str | None

    def holds(self, view: ObservedState) -> bool:
        return self.comparison.holds(self._count(view))

    def mismatch(self, view: ObservedState) -> str:
        return f"elections is {self._count(view)}, expected {expected_number(self.comparison)}"

    def _count(self, view: ObservedState) -> int:
        history = view.server_groups.history
        since = history.since(self.since)
        return len(history.elections) - bisect_left(history.elections, since)
