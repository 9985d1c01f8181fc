"""Explain a failed step from the state of the cluster, and suggest the step that's missing.

Advice never suggests weakening a check. If the state doesn't explain the failure, the advice is "".
"""

import re
from collections.abc import Callable, Collection, Sequence

from raftsim.faults.kinds.links import Cut
from raftsim.faults.kinds.processes import Wipe
from raftsim.scenario.model.conditions import Acked, Clause, Condition, Converged, LeaderIs, Number, OneLeader, Role
from raftsim.scenario.model.observed_state import ObservedState
from raftsim.scenario.model.selectors import Selector
from raftsim.scenario.steps.step_syntax import Syntax


class Advisor:
    """Gives advice about one observation. It never resolves a random selector, which would change the run."""

    def __init__(self, view: ObservedState, is_up: Callable[[str], bool], syntax: Syntax) -> None:
        self._view = view
        self._syntax = syntax
        self._groups = view.server_groups
        names = self._groups.names
        faults = [row.fault for row in self._groups.faults]
        self._down = {name for name in names if not is_up(name)}
        self._paused = self._groups.paused - self._down
        self._cut = {frozenset(link) for fault in faults if isinstance(fault, Cut) for link in fault.links(names)}
        # A restart isn't enough for a server that lost its data or exited because of its disk.
        self._restartable = self._groups.crashed - {fault.server for fault in faults if isinstance(fault, Wipe)}
        self._voters = _voters(view)

    def on_quorum(self) -> str:
        """Explain why the voters can't form a quorum."""
        responsive = [name for name in self._voters if name not in self._down | self._paused]
        if not self._voters or self._has_quorum(responsive):
            return ""
        causes = []
        for state, servers in self._unresponsive(self._voters).items():
            causes.append(f"{len(servers)} of {len(self._voters)} voters {_are(servers)} {state}")
        repairs = self._repairs(self._voters)
        if 2 * len(responsive) > len(self._voters) or not self._has_quorum(self._voters):
            causes.append("the network is partitioned")
            repairs.append(self._syntax.step("heal", "all"))
        return _with_steps(f"Quorum is lost because {' and '.join(causes)}", repairs)

    def on_servers(self, needed: Sequence[str]) -> str:
        """Explain why the cluster can't complete a request that involves these servers."""
        return self.on_quorum() or self._on_unresponsive(needed) or self._on_disconnected(needed)

    def on_leader(self) -> str:
        """Explain why there's no leader, for a step that doesn't wait for one."""
        if self._view.leader() is not None:
            return ""
        return self.on_quorum() or _with_steps("There's no leader yet", [self._until_leader()])

    def on_selector(self, selector: Selector) -> str:
        """Explain why a selector doesn't match any server."""
        words = set(re.findall(r"[\w-]+", selector.text))
        if words & {"leader", "follower"}:
            return self.on_leader()
        return self.on_quorum() if "any" in words else ""

    def on_condition(self, condition: Condition, *, waited: bool) -> str:
        """Explain why a condition doesn't hold. Set `waited` if the step already gave the cluster time."""
        failed = (clause for clause in condition.clauses if not clause.holds(self._view))
        return next(filter(None, (self._on_clause(clause, waited=waited) for clause in failed)), "")

    def on_requests(self, via: Selector, first_leader: str | None) -> str:
        """Explain why reads or writes failed. `first_leader` was the leader when the step started."""
        if advice := self.on_servers(self._groups.in_service() if via.is_random else via.find(self._view)):
            return advice
        if first_leader is None:
            return _with_steps("There was no leader when the step started", [self._until_leader()])
        if self._reaches_quorum(first_leader, self._voters):
            return ""
        cause = f"{first_leader} was still the leader when the step started, but it can't reach a quorum"
        return _with_steps(cause, [self._until_leader(other_than=first_leader)])

    def _on_clause(self, clause: Clause, *, waited: bool) -> str:
        view = self._view
        advice = self.on_quorum() if waited else self.on_quorum() or self.on_leader()
        match clause:
            case Role(server=selector):
                return self._on_unresponsive(selector.find(view))
            case Number(server=Selector() as selector):
                servers = selector.find(view)
                return self._on_unresponsive(servers) or self.on_servers(servers)
            case LeaderIs(server=selector):
                return self.on_servers(selector.find(view)) or advice
            case Converged() if leader := view.leader():
                return self.on_servers(view.members(leader))
            case OneLeader():
                return advice or self._on_disconnected(clause.leaders(view))
            case Converged() | Number() | Acked():
                return advice
        return ""

    def _on_unresponsive(self, needed: Sequence[str]) -> str:
        causes = [f"{', '.join(names)} {_are(names)} {state}" for state, names in self._unresponsive(needed).items()]
        return _with_steps(" and ".join(causes), self._repairs(needed))

    def _on_disconnected(self, needed: Sequence[str]) -> str:
        leader = self._view.leader()
        if leader is None or not self._reaches_quorum(leader, self._voters):
            return ""  # The next leader may be reachable.
        servers = [name for name in needed if {name, leader} in self._cut]
        if not servers:
            return ""
        cause = f"{', '.join(servers)} {_are(servers)} partitioned from the leader"
        return _with_steps(cause, [self._syntax.step("heal", "all")])

    def _unresponsive(self, servers: Sequence[str]) -> dict[str, list[str]]:
        """Group the servers that can't respond by the reason."""
        groups = {"down": self._down.intersection(servers), "paused": self._paused.intersection(servers)}
        return {state: sorted(names) for state, names in groups.items() if names}

    def _repairs(self, servers: Sequence[str]) -> list[str]:
        """Return the steps that make these servers respond again. They prefer `all`, which works with every seed."""
        steps = []
        if down := self._down.intersection(servers, self._restartable):
            steps.append(self._syntax.step("restart", "all" if down == self._down else sorted(down)))
        if paused := self._paused.intersection(servers):
            steps.append(self._syntax.step("resume", "all" if paused == self._paused else sorted(paused)))
        return steps

    def _until_leader(self, other_than: str = "") -> str:
        condition: dict[str, str | list[str]] = {"leader": "one"}
        if other_than:  # Unlike the server's own name, a name that `as` bound works with every seed.
            aliases = (alias for alias, servers in self._groups.bound.items() if servers == (other_than,))
            condition["not"] = [next(aliases, other_than)]
        return self._syntax.step("until", condition)

    def _has_quorum(self, voters: Sequence[str]) -> bool:
        return any(self._reaches_quorum(name, voters) for name in voters)

    def _reaches_quorum(self, name: str, voters: Sequence[str]) -> bool:
        return 2 * sum({name, voter} not in self._cut for voter in voters) > len(self._voters)


def _voters(view: ObservedState) -> list[str]:
    """Return the voters of the newest committed configuration, or of the initial one before the first commit."""
    reported = (status["configuration"] for status in view.statuses.values() if status is not None)
    configuration = view.server_groups.configurations.newest() or next(reported, None)
    servers = configuration["servers"] if configuration else []
    return [view.names_by_id.get(server["id"], server["id"]) for server in servers if server["voter"]]


def _are(servers: Collection[str]) -> str:
    return "is" if len(servers) == 1 else "are"


def _with_steps(cause: str, steps: Sequence[str]) -> str:
    return f"{cause}. Add {' and '.join(steps)} first" if steps else cause
