"""Describes the state of an observed cluster in one line, with the next command of its product.

A server is called silent only if it was asked and did not answer, or if the others report it as failed. The line says
which states are not known.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from raftsim.agent.config_values import parse_duration
from raftsim.ops.why.headline import Voters, headline, listed
from raftsim.ops.why.status_verdict import Verdict
from raftsim.products.observed_cluster import NO_LEADER, Observed, Server


class _State:
    """The servers of a cluster by their states."""

    def __init__(self, cluster: Observed) -> None:
        self.cluster = cluster
        self.facts = cluster.facts
        self.voters = [server for server in cluster.servers if server.voter is not False]
        self.others = [server for server in cluster.servers if server.voter is False]
        self.silent = [server for server in self.voters if _is_silent(server)]
        self.unknown = [server for server in self.voters if server.up is not True and server not in self.silent]
        self.leader = next((server for server in cluster.servers if server.leader), None)
        answering = len(self.voters) - len(self.silent) - len(self.unknown)
        self.counted = Voters(answering, len(self.voters), stopped=False, noun=bool(self.others))

    @property
    def headline(self) -> str:
        return headline(name_of(self.leader) if self.leader else None, self.counted)

    @property
    def margin(self) -> str:
        spare = self.counted.answering - self.counted.needed
        if spare < 0:
            return "writes stop"
        return f"{spare} more may fail" if spare > 0 else "the next failure stops the cluster"

    def name(self, key: str) -> str:
        """The name of the server with this id or address."""
        return next((name_of(server) for server in self.cluster.servers if key in (server.id, server.address)), key)

    def silence(self, servers: Sequence[Server]) -> str:
        """Such as `e3 does not answer`."""
        names = listed([name_of(server) for server in servers])
        if self.facts.unnamed_until_started and not any(server.name for server in servers):
            return f"{names} {'was' if len(servers) == 1 else 'were'} added, but never started"
        runs = {server.runs for server in servers}
        whom = ""
        if True in runs:
            whom = " the leader"
        elif False in runs:
            whom = " this machine"
        return f"{names} {'does' if len(servers) == 1 else 'do'} not answer{whom}"

    def remove(self, server: Server) -> str:
        return self.facts.remove(server.id, server.address)


def verdict_of(cluster: Observed) -> Verdict:
    """The state of the cluster, the most important fact, and the next command."""
    state = _State(cluster)
    verdict = _verdict(state)
    if cluster.may_be_late and not state.unknown:
        late = "This machine does not reach the Raft ports, so a failure of the last minute may be missing."
        return replace(verdict, text=f"{verdict.text}\n{late}")
    return verdict


def _verdict(state: _State) -> Verdict:
    cluster = state.cluster
    if len({view.leader for view in cluster.views}) > 1:
        return _disagreement(state)
    if state.leader is None:
        return _leaderless(state)
    if cluster.asked_all and state.leader.id not in {view.server for view in cluster.views}:
        views = listed([state.name(view.server) for view in cluster.views])
        text = f"{name_of(state.leader)} leads for {views}, but did not answer"
        return Verdict(f"{text}. Look again: {state.facts.status_command}", settled=False)
    if state.unknown:
        unknown = listed([name_of(server) for server in state.unknown])
        silent = f"{state.silence(state.silent)}. " if state.silent else ""
        text = f"{name_of(state.leader)} leads. {silent}Whether {unknown} {_be(state.unknown)} up is not known"
        return Verdict(f"{text}. See: {state.facts.status_command}", settled=not cluster.asked_all)
    return _led(state)


def describe(cluster: Observed, subject: str) -> str | None:
    """A sentence about the server with this name, id or address; None if there is no such server, or more than one."""
    named = [one for one in cluster.servers if subject in (one.id, one.address, one.name, one.name.partition(".")[0])]
    if len(named) != 1:
        return None
    (server,) = named
    vote = {True: "has a vote", False: "has no vote", None: "may have a vote"}[server.voter]
    if server.up is True:
        return f"{name_of(server)} {'leads' if server.leader else vote} and answers."
    if _is_silent(server):
        whom = " this machine" if server.runs is False else ""
        return f"{name_of(server)} {vote} and does not answer{whom}."
    return f"{name_of(server)} {vote}. Whether it is up is not known."


def name_of(server: Server) -> str:
    """The name without its region. A member of etcd has none before it starts for the first time."""
    return server.name.partition(".")[0] or server.address or server.id


def _leaderless(state: _State) -> Verdict:
    counted, look = state.counted, state.facts.status_command
    if counted.answering + len(state.unknown) < counted.needed:
        names = listed([name_of(server) for server in state.silent], "or")
        restore = f"if their disks are lost, {state.facts.restore}"
        return Verdict(f"{state.headline}. Bring back {names}, then see: {look}; {restore}")
    if state.unknown:
        unknown = listed([name_of(server) for server in state.unknown])
        return Verdict(f"No leader. Whether {unknown} {_be(state.unknown)} up is not known. See: {look}", settled=False)
    silent = f"{state.silence(state.silent)}. " if state.silent else ""
    least_s, most_s = state.facts.election_pause_s(*map(parse_duration, state.facts.election))
    election = f"With the default timeouts an election takes {least_s:g} to {most_s:g} s"
    advice = f"if it lasts, look at the network between them, and see: {look}"
    return Verdict(f"{state.headline}. {silent}{election}; {advice}", settled=False)


def _disagreement(state: _State) -> Verdict:
    """Several servers name different leaders, or one of them names none."""
    parts = []
    for leader, term in sorted({(view.leader, view.term) for view in state.cluster.views}, key=lambda one: -one[1]):
        names = [state.name(view.server) for view in state.cluster.views if (view.leader, view.term) == (leader, term)]
        named = f"{state.name(leader)} as the leader" if leader else "no leader"
        verb = "names" if len(names) == 1 else "name"
        when = f" in term {term}" if term else ""
        parts.append(f"{listed(names)} {verb} {named}{when}")
    text = f"The servers disagree: {'; '.join(parts)}"
    return Verdict(f"{text}. Look at the network between them, and see: {state.facts.status_command}", settled=False)


def _led(state: _State) -> Verdict:
    """A leader answers, and the state of every voter is known."""
    if state.silent:
        them, gone = ("it", "it is") if len(state.silent) == 1 else ("them", "they are")
        text = f"{state.headline}. {state.silence(state.silent)}; without {them}, {state.margin}"
        if running := [name_of(server) for server in state.silent if server.runs]:  # the report may be seconds old
            return Verdict(f"{text}. This machine reaches {listed(running)}: look at the network", settled=False)
        if state.counted.answering < state.counted.needed:  # the leader can remove no server, and soon gives up
            return Verdict(f"{text}. Bring {them} back", settled=False)
        return Verdict(f"{text}. Bring {them} back; if {gone} gone for good: {state.remove(state.silent[0])}")
    if alarms := sorted({server.alarm for server in state.cluster.servers if server.alarm}):
        reports = [
            f"{listed(sorted(name_of(server) for server in state.cluster.servers if server.alarm == alarm))}: {alarm}"
            for alarm in alarms
        ]
        return Verdict(f"{state.headline}. {'; '.join(reports)}. See: {state.facts.health}")
    if silent := [server for server in state.others if _is_silent(server)]:
        text = f"{state.headline}. {state.silence(silent)}, but {'has' if len(silent) == 1 else 'have'} no vote"
        return Verdict(f"{text}. Start {listed([name_of(one) for one in silent])}, or: {state.remove(silent[0])}")
    if state.others and state.facts.promote_by_id:
        learner = state.others[0]
        promote = state.facts.promote_by_id.format(id=learner.id)
        text = f"{name_of(learner)} has no vote yet. Once it has caught up: {promote}"
        return Verdict(f"{state.headline}. {text}", ok=True)
    if state.counted.all == 2:  # an autopilot removes a dead third server within a minute
        return Verdict(f"{state.headline}, but {state.margin}. Add a third voter, or start it again.", ok=True)
    return Verdict(f"{state.headline}. Nothing is wrong; {state.margin}.", ok=True)


def _is_silent(server: Server) -> bool:
    return server.up is False and server.assumption != NO_LEADER


def _be(servers: Sequence[Server]) -> str:
    return "is" if len(servers) == 1 else "are"
