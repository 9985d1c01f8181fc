"""The conditions of `until`, `check`, `throughout`, `always` and `expect`.

Each key of a condition is a clause, and all clauses must hold. A clause tests the state of the servers, the results of
clients, or the number of elections. A number without `node` refers to the leader.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Protocol, runtime_checkable

from raftsim.raft.roles import FOLLOWER, PRE_CANDIDATE
from raftsim.scenario.model.observed_state import View
from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.model.target import Action
from raftsim.server.faults.message_match import Comparison
from raftsim.server.status_types import ServerStatus


@dataclass(frozen=True, slots=True)
class Condition:
    """All `clauses` must hold.

    `check` and `expect` also carry out `final_checks`, which send requests or check histories of clients.
    """

    text: str
    line: int
    clauses: tuple[Clause, ...]
    unchanged: tuple[Unchanged, ...] = ()  # only in `throughout`
    final_checks: tuple[Action, ...] = ()

    def holds(self, view: View) -> bool:
        return all(clause.holds(view) for clause in self.clauses)

    def measured(self, view: View) -> str:
        """The measured values of the clauses that do not hold, for the end of a message; "" if nothing was measured."""
        values = [
            clause.measured(view) for clause in self.clauses if isinstance(clause, Measured) and not clause.holds(view)
        ]
        return f": {', '.join(values)}" if values else ""

    def leader(self, view: View) -> str:
        """The leader that a condition with `leader: one` found."""
        return next(clause.leaders(view)[0] for clause in self.clauses if isinstance(clause, OneLeader))

    def pinned(self, view: View) -> Condition | None:
        """The condition with the numbers of `view` in place of `unchanged`, None if there are none."""
        clauses: list[Clause] = list(self.clauses)
        for wish in self.unchanged:
            pinned = wish.pinned(view)
            if pinned is None:
                return None
            clauses += pinned
        return Condition(self.text, self.line, tuple(clauses))


class Clause(Protocol):
    def holds(self, view: View) -> bool: ...


@runtime_checkable
class Measured(Clause, Protocol):
    """A clause on a value that `View.describe` does not show."""

    def measured(self, view: View) -> str: ...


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
    "voters": _voters,  # None while the configuration is not committed
}


@dataclass(frozen=True, slots=True)
class OneLeader:
    """Exactly one server claims to lead, and it has committed an entry in its term.

    `without`: servers that do not count.
    """

    without: tuple[Selector, ...]

    def holds(self, view: View) -> bool:
        leaders = self.leaders(view)
        if len(leaders) != 1:
            return False
        status = view.statuses[leaders[0]]
        return status is not None and status["ready"]

    def leaders(self, view: View) -> list[str]:
        return view.leaders(tuple(name for selector in self.without for name in selector.find(view)))


@dataclass(frozen=True, slots=True)
class NoLeader:
    def holds(self, view: View) -> bool:
        return not view.leaders()


@dataclass(frozen=True, slots=True)
class LeaderIs:
    """The only leader is this server."""

    server: Selector

    def holds(self, view: View) -> bool:
        leaders = tuple(view.leaders())
        return bool(leaders) and leaders == self.server.find(view)


@dataclass(frozen=True, slots=True)
class Role:
    """The servers have one of these roles. A pre-candidate counts as a follower too: it has not begun a term."""

    server: Selector
    roles: tuple[str, ...]

    def holds(self, view: View) -> bool:
        servers = self.server.find(view)
        return bool(servers) and all(self._has_role(view.statuses[name]) for name in servers)

    def _has_role(self, status: ServerStatus | None) -> bool:
        if status is None:
            return False
        role = status["role"]
        return role in self.roles or (role == PRE_CANDIDATE and FOLLOWER in self.roles)


@dataclass(frozen=True, slots=True)
class Relative:
    """A comparison with a number of another server, as in `>= leader.committed - 10`."""

    sign: str
    server: Selector
    field: str
    plus: int

    def at(self, view: View) -> Comparison | None:
        """The comparison with the present number; None if the selector finds no number, or several."""
        values = {_of(view, name, self.field) for name in self.server.find(view)}
        value = values.pop() if len(values) == 1 else None
        return None if value is None else Comparison(self.sign, value + self.plus)


@dataclass(frozen=True, slots=True)
class Number:
    """A number in the status of every selected server, or of the leader without a selector."""

    server: Selector | None
    field: str
    comparison: Comparison | Relative

    def holds(self, view: View) -> bool:
        wish = self.comparison.at(view) if isinstance(self.comparison, Relative) else self.comparison
        values = _values(view, self.server, self.field)
        if wish is None or not values:
            return False
        return all(value is not None and wish.holds(value) for value in values.values())


@dataclass(frozen=True, slots=True)
class Unchanged:
    """A number that must stay as it was at the beginning of the step. `pinned` makes the clauses that check it."""

    server: Selector | None
    field: str

    def pinned(self, view: View) -> list[Number] | None:
        """None if there is no number at the beginning."""
        clauses = []
        for name, value in _values(view, self.server, self.field).items():
            if value is None:
                return None
            # Without a selector the number is that of the present leader, also after an election.
            where = None if self.server is None else _exactly(name)
            clauses.append(Number(where, self.field, Comparison("==", value)))
        return clauses or None


@dataclass(frozen=True, slots=True)
class Converged:
    """There is one leader; every member of its configuration is up and has committed and applied the same whole log."""

    def holds(self, view: View) -> bool:
        leaders = view.leaders()
        members = [view.statuses[name] for name in view.members(leaders[0])] if len(leaders) == 1 else []
        return bool(members) and len({_progress(status) for status in members}) == 1 and _settled(members[0])


@dataclass(frozen=True, slots=True)
class Held:
    """The number of messages that wait in a hold."""

    hold: str
    comparison: Comparison

    def holds(self, view: View) -> bool:
        return self.comparison.holds(view.server_groups.held[self.hold])


def _exactly(name: str) -> Selector:
    return Selector(name, lambda _: (name,))


def _progress(status: ServerStatus | None) -> tuple[int, ...] | None:
    if status is None:
        return None
    return status["last_log_term"], status["last_log_index"], status["commit_index"], status["applied_index"]


def _settled(status: ServerStatus | None) -> bool:
    return status is not None and status["last_log_index"] == status["commit_index"] == status["applied_index"]


def _values(view: View, server: Selector | None, field: str) -> dict[str, int | None]:
    names = server.find(view) if server is not None else tuple(view.leaders()[:1])
    return {name: _of(view, name, field) for name in names}


def _of(view: View, name: str, field: str) -> int | None:
    status = view.statuses[name]
    return None if status is None else NUMBERS[field](status)


@dataclass(frozen=True, slots=True)
class Answered:
    """A final check: the operator API gives the expected response. The others are in ../steps/final_checks.py."""

    request: Action

    async def take(self, context: Any) -> None:
        await self.request.take(context)


@dataclass(frozen=True, slots=True)
class Acked:
    """The number of acknowledged operations that a group of clients began after the step `since`."""

    client: str
    comparison: Comparison
    since: str | None

    def holds(self, view: View) -> bool:
        return self.comparison.holds(self._count(view))

    def measured(self, view: View) -> str:
        return f"{self.client} had {self._count(view)} answers"

    def _count(self, view: View) -> int:
        history = view.server_groups.history
        return history.client_results[self.client].acked(history.since(self.since))


@dataclass(frozen=True, slots=True)
class Unavailable:
    """The longest time without any response of the cluster to a client of the group is between the two limits."""

    client: str
    min_s: float
    max_s: float
    since: str | None

    def holds(self, view: View) -> bool:
        return self.min_s <= self._gap_s(view) <= self.max_s

    def measured(self, view: View) -> str:
        return f"{self.client} waited for {self._gap_s(view):.3g} s"

    def _gap_s(self, view: View) -> float:
        history = view.server_groups.history
        return history.client_results[self.client].longest_gap(history.since(self.since))


@dataclass(frozen=True, slots=True)
class Latency:
    """The duration of an operation of the group at the percentile `share`, called `name`, is between the two limits.

    An operation without an answer counts until the next answer to the group.
    """

    client: str
    name: str
    share: float
    min_s: float
    max_s: float
    since: str | None

    def holds(self, view: View) -> bool:
        duration_s = self._duration_s(view)
        return duration_s is not None and self.min_s <= duration_s <= self.max_s

    def measured(self, view: View) -> str:
        duration_s = self._duration_s(view)
        return "no operation has begun" if duration_s is None else f"{self.name} is {round(duration_s * 1000, 1):,g} ms"

    def _duration_s(self, view: View) -> float | None:
        history = view.server_groups.history
        taken = history.client_results[self.client].latencies(history.since(self.since))
        return taken[min(len(taken) - 1, int(self.share * len(taken)))] if taken else None


@dataclass(frozen=True, slots=True)
class Elections:
    comparison: Comparison
    since: str | None

    def holds(self, view: View) -> bool:
        return self.comparison.holds(self._count(view))

    def measured(self, view: View) -> str:
        return f"there were {self._count(view)} elections"

    def _count(self, view: View) -> int:
        history = view.server_groups.history
        since = history.since(self.since)
        return sum(time >= since for time in history.elections)
