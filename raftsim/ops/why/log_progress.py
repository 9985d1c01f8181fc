"""Compares log indexes over the rounds of a survey, to show whether entries commit and which servers have them.

Heartbeats and reads keep working when followers can't append, so contact says nothing about either question. A missing
index gives None, and never counts for or against a server.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from statistics import median_low
from typing import Final

from raftsim.ops.why.leadership import LAG_S, Claim
from raftsim.ops.why.roster import Server
from raftsim.products.observation import Observation

_SLOW_S: Final = 2.0


@dataclass(frozen=True, slots=True, kw_only=True)
class _Sample:
    """What one round shows about the leader's log."""

    at_s: float
    commit_index: int | None  # from the leader itself
    committed: int  # the commit index is at least this
    is_from_majority: bool  # most voters reported their commit index, so `committed` lags by a heartbeat at most
    last_index: int | None
    is_fresh: bool  # `last_index` was measured after the survey started
    indexes: Mapping[str, int]  # by ID, according to the leader
    age_s: float  # how old `indexes` can be

    @property
    def target(self) -> int | None:
        """An index that covers every committed entry."""
        if self.commit_index is not None or self.is_from_majority:
            return self.committed
        return self.last_index if self.is_fresh else None


@dataclass(frozen=True, slots=True, kw_only=True)
class LogProgress:
    """The evidence from the rounds since the current leader was first seen. There are no samples without a leader."""

    samples: Sequence[_Sample]
    voters: Sequence[Server]
    commit_s: float  # writes are failing if an entry waits for this long

    @property
    def committed(self) -> int:
        return max((sample.committed for sample in self.samples), default=0)

    @property
    def last_index(self) -> int | None:
        return max((sample.last_index for sample in self.samples if sample.last_index is not None), default=None)

    @property
    def saw_commit(self) -> bool:
        """Whether an entry was committed during the survey."""
        return any(sample.target is not None and sample.target < self.committed for sample in self.samples)

    @property
    def just_committed(self) -> bool:
        """Whether an entry was committed in the last LAG_S, or since the previous round."""
        recent = [sample for sample in self.samples if self.samples[-1].at_s - sample.at_s <= LAG_S]
        return any(sample.committed < self.committed for sample in (*recent, *self.samples[-2:]))

    @property
    def leader_is_behind(self) -> bool:
        """Whether a follower has applied more than the leader, which only acknowledges a write after applying it."""
        if not self.samples or self.samples[-1].commit_index is None:
            return False
        return any((voter.response.commit_index or 0) > self.committed for voter in self.voters if voter.response)

    @property
    def waiting_s(self) -> float:
        """How long the leader has had entries without any sign that one was committed."""
        return self._waiting_s(self.samples[-1]) if self.samples else 0.0

    @property
    def slow_commit_s(self) -> float | None:
        """The longest time that the leader's own commit index stayed behind its log, or None if that was brief."""
        waits_s = (self._waiting_s(sample) for sample in self.samples if sample.commit_index is not None)
        return max((wait_s for wait_s in waits_s if wait_s >= _SLOW_S), default=None)

    @property
    def commits(self) -> bool | None:
        """True if entries commit or none is waiting, False if they're stuck, and None if that's unknown."""
        if self.waiting_s >= self.commit_s:
            return False if self.leader_is_behind or self._is_blocked() else None
        ends = [sample.last_index for sample in self.samples if sample.is_fresh and sample.last_index is not None]
        return True if self.saw_commit or (ends and min(ends) <= self.committed) else None

    @property
    def awaited(self) -> list[Server]:
        """The voters that are known to lack the first uncommitted entry."""
        return [voter for voter in self.voters if self._has_next_entry(voter) is False]

    def firsthand(self) -> LogProgress:
        """Return only the evidence from the rounds in which the leader reported its own commit index."""
        return replace(self, samples=[sample for sample in self.samples if sample.commit_index is not None])

    def is_caught_up(self, server: Server, acknowledged: int | None) -> bool | None:
        """Return whether a follower keeps up. `acknowledged` is its index in a firsthand report from the leader."""
        index, age_s = (acknowledged, 0.0) if acknowledged is not None else self.position(server)
        if index is None or not self.samples:
            return None
        earlier = [sample for sample in self.samples if self.samples[-1].at_s - sample.at_s >= LAG_S + age_s]
        if any(index < sample.committed for sample in earlier):
            return False
        if acknowledged is None and self._usually_trails(server):
            return False
        if age_s and self._always_trails(server, age_s):
            return None
        return True if any(sample.target is not None and index >= sample.target for sample in self.samples) else None

    def position(self, server: Server) -> tuple[int | None, float]:
        """Return an index that the server has reached, and how old that information can be."""
        if server.response and server.response.commit_index is not None:
            return server.response.commit_index, 0.0
        latest = self.samples[-1] if self.samples else None
        return (latest.indexes.get(server.member.id), latest.age_s) if latest else (None, 0.0)

    def _always_trails(self, server: Server, age_s: float) -> bool:
        """Return whether every periodic report shows the server more than LAG_S worth of entries behind the quorum.

        The reports' age would otherwise hide such a lag.
        """
        first, last = self.samples[0], self.samples[-1]
        entries_per_s = (self.committed - first.committed) / (last.at_s - first.at_s + age_s)
        keys = {server.key, *(voter.key for voter in self.voters)}
        complete = [sample.indexes for sample in self.samples if keys <= sample.indexes.keys()]
        gaps = [_quorum_index(indexes, self.voters) - indexes[server.key] for indexes in complete]
        return min(gaps, default=0) > entries_per_s * LAG_S

    def _usually_trails(self, server: Server) -> bool:
        """Return whether a server's own index was more than LAG_S worth of entries behind the leader's in most rounds.

        If the rounds are far apart, even such a server has all the entries from the previous round.
        """
        first, last = self.samples[0], self.samples[-1]
        rounds = zip(reversed(self.samples), reversed(server.history), strict=False)
        gaps = [sample.committed - own.commit_index for sample, own in rounds if own and own.commit_index is not None]
        if len(gaps) <= 1 or last.at_s - first.at_s < LAG_S:
            return False
        entries_per_s = (self.committed - first.committed) / (last.at_s - first.at_s)
        # A follower only learns of a commit from the next message, so a gap of one entry is normal at any rate.
        return min(gaps) > 0 and median_low(gaps) > max(1, entries_per_s * LAG_S)

    def _waiting_s(self, until: _Sample) -> float:
        waiting = (sample for sample in self.samples if until.committed <= sample.committed < (sample.last_index or 0))
        return max(0.0, until.at_s - next(waiting, until).at_s)

    def _is_blocked(self) -> bool:
        """Return whether the waiting entries are certainly uncommitted."""
        quorum = len(self.voters) // 2 + 1
        if self.samples[-1].commit_index is None:
            return bool(self.voters) and len(self.voters) - len(self.awaited) < quorum
        # Vault only reports its applied index, which skips entries that have no data.
        return sum(bool(self._has_next_entry(voter)) for voter in self.voters) < quorum

    def _has_next_entry(self, server: Server) -> bool | None:
        index = server.response.last_index if server.response else None
        if index is None:
            index = next((sample.indexes for sample in reversed(self.samples) if sample.indexes), {}).get(server.key)
        return None if index is None else index > self.committed


def measure_progress(claim: Claim | None, voters: Sequence[Server], commit_s: float) -> LogProgress:
    samples = [_sample(evidence, claim, voters) for evidence in claim.history] if claim else []
    return LogProgress(samples=samples, voters=voters, commit_s=commit_s)


def _sample(evidence: Sequence[Observation], claim: Claim, voters: Sequence[Server]) -> _Sample:
    firsthand = [(seen.commit_index, seen.last_index) for seen in evidence if seen.is_leader]
    firsthand += [(seen.report.commit_index, seen.report.last_index) for seen in evidence if seen.report]
    commit_index = max((index for index, _ in firsthand if index is not None), default=None)
    last_index = max((index for _, index in firsthand if index is not None), default=None)
    reporter = max(evidence, key=lambda seen: (bool(seen.log_indexes), seen.at_s))
    indexes, age_s = reporter.log_indexes, reporter.log_indexes_age_s
    is_fresh = last_index is not None or reporter.at_s >= age_s
    if last_index is None and claim.keys & indexes.keys():
        last_index = max(indexes.values())  # a follower can have an entry before the leader has synced it
    committed = commit_index
    if committed is None:
        committed = max(_quorum_index(indexes, voters), *(seen.commit_index or 0 for seen in evidence))
    # Followers can show that a faulty leader commits, but not that a leader that's out of reach has no fault.
    leader_is_faulty = any(voter.error or voter.ignores_connections for voter in voters if claim.is_by(voter.member))
    reporting = {seen.id for seen in evidence if seen.commit_index is not None}
    return _Sample(
        at_s=min(seen.at_s for seen in evidence),
        commit_index=commit_index,
        committed=committed,
        is_from_majority=leader_is_faulty and 2 * sum(voter.key in reporting for voter in voters) > len(voters),
        last_index=last_index,
        is_fresh=is_fresh,
        indexes=indexes,
        age_s=age_s,
    )


def _quorum_index(indexes: Mapping[str, int], voters: Sequence[Server]) -> int:
    """Return the highest index that a majority of the voters are known to have."""
    descending = sorted((indexes.get(voter.member.id, 0) for voter in voters), reverse=True)
    return descending[len(voters) // 2] if voters else 0
