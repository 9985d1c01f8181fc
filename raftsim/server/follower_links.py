"""Which links between other members are broken. Both `FailureTolerance` and a leader's own removal depend on that.

There are two kinds of evidence about a link, and the later one counts:

- A member's ping reports that it doesn't hear from another member. That's free, but it takes SILENCE_S.
- The leader's probe crosses the link and comes back (reachability.py). That takes four messages, but no waiting.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from itertools import combinations
from math import inf

from raftsim.server.failure_detector import SILENCE_S, FailureDetector
from raftsim.server.peer_messages import Ping

Link = tuple[str, str]  # two IDs, in sorted order


@dataclass(frozen=True, slots=True)
class LinkEvidence:
    """When each link last failed and last worked."""

    failed_at: Mapping[Link, float] = field(default_factory=dict)
    worked_at: Mapping[Link, float] = field(default_factory=dict)

    def broken(self, ids: Collection[str], proof_since: float = -inf) -> list[Link]:
        """Return the broken links among `ids`.

        With `proof_since`, a link is also treated as broken until it has worked after that time.
        """
        return [link for link in combinations(sorted(ids), 2) if self._is_broken(link, proof_since)]

    def _is_broken(self, link: Link, proof_since: float) -> bool:
        worked_at = self.worked_at.get(link, -inf)
        return worked_at < max(self.failed_at.get(link, -inf), proof_since)


class FollowerLinks:
    """Collects the evidence. Every server keeps the reports, so that a new leader starts with them."""

    def __init__(self, detector: FailureDetector) -> None:
        self._detector = detector
        self._reports: dict[str, tuple[tuple[str, ...], float]] = {}  # each member's last `Ping.silent`, and its time
        self._worked_at: dict[Link, float] = {}
        self.crossings = 0  # how many probes have crossed a link

    def ping_received(self, ping: Ping, now: float) -> None:
        if ping.silent and ping.src in self._detector.roster.known:
            self._reports[ping.src] = ping.silent, now
        else:
            self._reports.pop(ping.src, None)

    def probe_crossed(self, first: str, second: str, sent_at: float) -> None:
        self.crossings += 1
        link = _link(first, second)
        self._worked_at[link] = max(self._worked_at.get(link, -inf), sent_at)

    def keep_only(self, members: Collection[str]) -> None:
        """Forget the probes of former members."""
        self._worked_at = {link: at for link, at in self._worked_at.items() if all(id in members for id in link)}

    def evidence(self, now: float) -> LinkEvidence:
        detector = self._detector
        failed_at: dict[Link, float] = {}
        for reporter, (silent, reported_at) in self._reports.items():
            for id in silent:
                if now - reported_at <= SILENCE_S and all(detector.was_up(end, reported_at) for end in (reporter, id)):
                    link = _link(reporter, id)
                    failed_at[link] = max(failed_at.get(link, -inf), reported_at)
        return LinkEvidence(failed_at, self._worked_at)


def _link(first: str, second: str) -> Link:
    return min(first, second), max(first, second)
