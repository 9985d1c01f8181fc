"""Finds the server that claims to lead a cluster, and what it reported over the rounds of a survey."""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import takewhile
from typing import Final

from raftsim.products.observation import LeaderReport, Member, Observation, Survey

LEASE_S: Final = 5.0  # a leader that loses its quorum steps down within this time, even with the slowest settings
LAG_S: Final = 1.0  # it's normal for replication to take less time than this


@dataclass(frozen=True, slots=True, kw_only=True)
class Claim:
    """Firsthand evidence that a server acted as the leader. It may still have lost its quorum without noticing."""

    keys: frozenset[str]  # the leader's ID and Raft address, as far as they're known
    history: tuple[tuple[Observation, ...], ...]  # the evidence in each round since it has led, oldest first

    def is_by(self, member: Member) -> bool:
        """Return whether this member is the claimant. Addresses only count if an ID is missing."""
        ids = {seen.report.leader if seen.report else seen.id for seen in self.current if seen.report or seen.is_leader}
        if member.id and ids - {""}:
            return member.id in ids
        return bool(self.keys & {member.id, member.address})

    @property
    def current(self) -> tuple[Observation, ...]:
        return self.history[-1]

    @property
    def term(self) -> int | None:
        return max(filter(None, map(_term, self.current)), default=None)

    @property
    def read_confirmed(self) -> bool:
        return any(observation.read_confirmed for observation in self.current)

    @property
    def failed_reads(self) -> int:
        """How many of the latest rounds in a row had a failed read through the leader, and no successful one."""
        results = ({seen.read_confirmed for seen in evidence} - {None} for evidence in reversed(self.history))
        return len(list(takewhile(lambda result: result == {False}, results)))

    @property
    def failing_requests_s(self) -> float:
        """How long the leader has been seen to fail every request that has a token."""
        failing = list(takewhile(lambda past: any(seen.fails_requests for seen in past), reversed(self.history)))
        return _time(failing[0]) - _time(failing[-1]) if failing else 0.0

    @property
    def main_loop_active(self) -> bool | None:
        """The latest evidence of whether the loop that appends entries is running. That loop also confirms reads."""
        if self.read_confirmed:
            return True
        evidence = self._main_loop_evidence()
        return evidence[-1].main_loop_active if evidence else None

    @property
    def main_loop_stalled_s(self) -> float:
        """How long that loop has been seen to hang. Outdated metrics don't count, because it may have recovered."""
        if self.main_loop_active is not False or self.has_outdated_metrics:
            return 0.0
        stalled = list(takewhile(lambda seen: not seen.main_loop_active, reversed(self._main_loop_evidence())))
        return _time(self.current) - _time(stalled)

    def _main_loop_evidence(self) -> list[Observation]:
        from_reads = [seen for past in self.history for seen in past if not seen.metrics_interval]
        from_metrics = [seen for seen in self.metrics_sources if seen.metrics_interval]
        return _prefer_leader([seen for seen in from_reads + from_metrics if seen.main_loop_active is not None])

    def _at_leader_address(self) -> list[Observation]:
        """Return the evidence from the addresses at which the leader responded, or all of it if there are none."""
        evidence = [seen for past in self.history for seen in past]
        addresses = {seen.address for seen in _prefer_leader(evidence)}
        return [seen for seen in evidence if seen.address in addresses]

    @property
    def metrics_sources(self) -> list[Observation]:
        """The observations whose metrics may be this leader's. Heartbeats to it come from a former leader."""
        evidence = self._at_leader_address()
        return [seen for seen in evidence if not seen.timings or self.keys.isdisjoint(seen.timings.heartbeats_s)]

    @property
    def has_outdated_metrics(self) -> bool:
        """Whether the metrics only describe a former leader, or an interval that ended before the survey started."""
        has_metrics = any(seen.metrics_interval for seen in self._at_leader_address())
        sources = _prefer_leader([seen for seen in self.metrics_sources if seen.metrics_interval])
        return has_metrics and len({seen.metrics_interval for seen in sources}) <= 1

    @property
    def outlasted_lease(self) -> bool:
        """Whether it has led for so long that it must have had a quorum during the survey."""
        return _time(self.current) - _time(self.history[0]) >= LEASE_S

    @property
    def reports(self) -> list[tuple[float, LeaderReport]]:
        """The time and the most detailed report of each round that has one."""
        reports = []
        for observations in self.history:
            candidates = [(seen.at_s, seen.report) for seen in observations if seen.report]
            if candidates:
                reports.append(max(candidates, key=lambda candidate: (len(candidate[1].followers), candidate[0])))
        return reports

    @property
    def report(self) -> LeaderReport | None:
        """The report from the last round."""
        return self.reports[-1][1] if any(observation.report for observation in self.current) else None

    @property
    def earlier(self) -> tuple[Observation, ...]:
        """The evidence from the latest round that's at least LAG_S old, or () if there's no such round."""
        old_rounds = [seen for seen in self.history if _time(self.current) - _time(seen) >= LAG_S]
        return old_rounds[-1] if old_rounds else ()

    @property
    def expected_index(self) -> int:
        """The log index that a follower must have to be considered caught up."""
        return max(map(_commit_index, self.earlier or self.history[0]))


def find_claim(survey: Survey, observations: Sequence[Observation]) -> Claim | None:
    """Return the newest claim among `observations`, which are from the last round."""
    claimants = [observation for observation in observations if _leader_keys(observation)]
    if not claimants:
        return None
    newest = max(claimants, key=lambda seen: (_term(seen) or 0, bool(seen.report), _commit_index(seen)))
    keys = _leader_keys(newest)
    keys = keys.union(*(other for other in map(_leader_keys, claimants) if other & keys))
    addresses = {observation.address for observation in observations}
    term = _term(newest)
    history: list[tuple[Observation, ...]] = []
    for past_round in reversed(survey.rounds):
        evidence = tuple(
            seen
            for seen in past_round.observations
            if seen.address in addresses and _leader_keys(seen) & keys and _term(seen) in (term, None)
        )
        if not evidence:
            break
        history.insert(0, evidence)
    return Claim(keys=frozenset(keys), history=tuple(history))


def time_without_claim(survey: Survey, observations: Sequence[Observation]) -> float:
    """Return the time spanned by the latest rounds in which none of these servers had evidence of a leader."""
    addresses = {observation.address for observation in observations}
    rounds = ([seen for seen in one.observations if seen.address in addresses] for one in reversed(survey.rounds))
    leaderless = list(takewhile(lambda own: own and not any(map(_leader_keys, own)), rounds))
    return _time(leaderless[0]) - _time(leaderless[-1]) if leaderless else 0.0


def best_configuration(claim: Claim | None, observations: Sequence[Observation]) -> tuple[Member, ...]:
    """Return the leader's configuration, or else the one from the server with the most recent log."""
    from_leader = claim.current if claim else ()

    def rank(observation: Observation) -> tuple[bool, bool, bool, int]:
        has_votes = all(member.voter is not None for member in observation.known_members)
        is_from_leader = observation in from_leader
        return has_votes, is_from_leader, is_from_leader and observation.is_leader, observation.commit_index or 0

    candidates = [observation for observation in observations if observation.known_members]
    return max(candidates, key=rank).known_members if candidates else ()


def _prefer_leader(observations: list[Observation]) -> list[Observation]:
    """Return those from the leader, or else all: a weak token or a load balancer can hide which server responded."""
    return [seen for seen in observations if seen.is_leader] or observations


def _leader_keys(observation: Observation) -> set[str]:
    """Return the identifiers of the leader that this observation has firsthand evidence of."""
    keys = set()
    if observation.report:
        leader = observation.report.leader
        keys = {leader, *(member.address for member in observation.report.members if member.id == leader)}
    if observation.is_leader and (not keys or keys & {observation.id, observation.leader}):
        keys |= {observation.id, observation.raft_address, observation.leader or ""}
    elif observation.read_confirmed and not keys:
        keys = {observation.leader or ""}
    return keys - {""}


def _term(observation: Observation) -> int | None:
    return (observation.report and observation.report.term) or observation.term


def _commit_index(observation: Observation) -> int:
    return (observation.report and observation.report.commit_index) or observation.commit_index or 0


def _time(observations: Sequence[Observation]) -> float:
    return min(observation.at_s for observation in observations)
