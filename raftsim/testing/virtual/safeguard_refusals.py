"""Finds the program's removals that only raftsim's safeguards stopped, because a passing test may depend on them."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from raftsim.base.phrases import counted, listed
from raftsim.base.terminal_escaping import escape_controls
from raftsim.raft.roles import REMOVE
from raftsim.server.requests import LAGGING, ChangeMembership, Outcome, RemovePeer, Request, rollback_of
from raftsim.sim.world import World
from raftsim.testing.virtual.request_moments import Done, RequestMoments
from raftsim.testing.virtual.search_run import Plan, format_plan

_SHOWN: Final = 5


class WatchedRequests(RequestMoments):
    """Keeps the first reason in `refusals` for each removal that a safeguard stopped, by the servers' names."""

    def __init__(self, world: World, refusals: dict[str, str]) -> None:
        super().__init__(world)
        self._refusals = refusals

    def _respond(self, request: Request, done: Done, outcome: Outcome, /) -> None:
        if (removed := _removed_by(request)) and (reason := _safeguard_reason(outcome)):
            self._refusals.setdefault(self._with_names(listed(removed)), self._with_names(reason))
        super()._respond(request, done, outcome)

    def _with_names(self, text: str) -> str:
        names = {key: name for name, host in self._world.hosts.items() for key in (host.id, host.info.address)}
        pattern = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
        return escape_controls(re.sub(pattern, lambda match: names[match[0]], text))


def _removed_by(request: Request) -> list[str]:
    """Return the ID or the address of each server that a request removes."""
    if isinstance(request, RemovePeer):
        return [request.id or request.address or ""]
    if isinstance(request, ChangeMembership):
        return [id or address for op, id, address in request.changes if op == REMOVE]
    return []


def _safeguard_reason(outcome: Outcome) -> str:
    if rollback := rollback_of(outcome):
        return f"it was rolled back, because it had no quorum without {listed(rollback['missing_voters'])}"
    return str(outcome.detail) if outcome.reason == LAGGING else ""


@dataclass
class SafeguardRefusals:
    """The stopped removals of all runs of a test. Each has the reason and the faults from the first run that had it."""

    _lines: dict[str, str] = field(default_factory=dict)

    def add(self, refusals: Mapping[str, str], plan: Plan) -> None:
        faults = f" (with the fault {format_plan(plan)})" if plan else ""
        for servers, reason in refusals.items():
            self._lines.setdefault(servers, f"Remove {servers}{faults}: {reason}.")

    def summary(self) -> list[str]:
        """Return the lines to print for a test that passed, or none if no safeguard stepped in."""
        if not self._lines:
            return []
        lines = list(self._lines.values())
        return [
            f"Only raftsim's safeguards stopped {counted(len(lines), 'removal')} that the program requested.",
            *lines[:_SHOWN],
            *([f"({len(lines) - _SHOWN:,} more)"] if lines[_SHOWN:] else []),
            'Nomad has no such safeguards, and can lose its quorum. To test that, set product="nomad".',
        ]
