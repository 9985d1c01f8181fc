"""Decides when the waiting membership changes are planned again. A busy leader has thousands of turns per second.

They're planned again as soon as a reply arrives that they may be waiting for, before any request times out, and at
every heartbeat. The heartbeat covers everything else that a plan depends on, including the time. So a new kind of
evidence doesn't have to be listed here, unless waiting a heartbeat interval for it is too slow.

A late plan can't make a change unsafe, because a change is only proposed directly after it was planned.
"""

from raftsim.raft.membership import keeps_up
from raftsim.raft.raft import Raft
from raftsim.server.reachability import Reachability


class ChangeAlarm:
    """Compares what the leader knows with what it knew when it last planned the waiting changes."""

    def __init__(self, raft: Raft, reachability: Reachability) -> None:
        self._raft = raft
        self._reachability = reachability
        self._awaited_round = 0
        self._seen: list[object] = []

    def set(self, awaited_round: int, now: float) -> None:
        """Record that every waiting change is up to date, and that none needs a reply after `awaited_round`."""
        self._awaited_round = awaited_round
        self._seen = self._summary(now)

    def ring(self) -> None:
        self._seen = []

    def is_ringing(self, now: float) -> bool:
        return self._seen != self._summary(now)

    def _summary(self, now: float) -> list[object]:
        raft, reachability = self._raft, self._reachability
        summary: list[object] = [raft.heartbeat_deadline, raft.open_to_change, reachability.links.crossings]
        for id, progress in raft.progress.items():
            # Every batch of reads starts a round, so replies to later rounds aren't news.
            rounds = progress.answered_round, progress.stored_round, reachability.reached_round(id)
            summary += [min(round, self._awaited_round) for round in rounds]
            summary += [keeps_up(raft, progress, now), reachability.is_unreachable(id, now)]
        return summary
