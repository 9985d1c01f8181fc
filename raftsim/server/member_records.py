"""The leader's record of each member, on which health reports and membership decisions are based.

A record answers three questions. None of them affects how Raft counts votes.

- Does the member keep up with the log (`Progress.lag_s`)? That decides whether a change may depend on its vote.
- Is it healthy (server_health.py)? Autopilot reports that, and waits for it before a promotion.
- Can no member reach it (reachability.py)? Only that permits an automatic removal.
"""

from dataclasses import dataclass

from raftsim.machine.autopilot_config import WithAutopilot
from raftsim.raft.membership import has_caught_up, keeps_up
from raftsim.raft.raft import Raft
from raftsim.server.failure_detector import FailureDetector
from raftsim.server.follower_links import LinkEvidence
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.ports import Clock
from raftsim.server.reachability import Reachability
from raftsim.server.server_health import UNREACHED, Trouble, trouble


@dataclass(slots=True)
class MemberRecord:
    """What the leader knows about one member's current disk. The defaults describe a healthy member."""

    id: str
    incarnation: int | None = 0  # None until the member replies in this term
    info: PeerInfo | None = None
    moved_to: str | None = None  # the member's address, if the configuration has a different one
    is_leaving: bool = False  # the roster marks the member as leaving or pruned

    keeps_up: bool = True
    has_caught_up: bool = True  # the member passes the protocol's check for a promotion
    lost_disk_s: float | None = None  # how long it has been known that this disk doesn't hold the member's vote
    contact_s: float = 0.0
    last_index: int = 0

    trouble: Trouble | None = None
    stable_s: float = 0.0  # how long the member has been healthy, or unhealthy
    stable_since_ns: int = 0

    reached_round: int = 0
    unreached_s: float = 0.0
    is_unreachable: bool = False
    is_dead: bool = False  # no member has reached it within `dead_after_s`
    join_id: str = ""

    @property
    def is_healthy(self) -> bool:
        return self.trouble is None

    @property
    def can_vote(self) -> bool:
        """Whether a change may depend on this member's vote."""
        return self.keeps_up and self.lost_disk_s is None


class MemberRecords:
    """Builds the records on the leader. A new leader starts with no history."""

    def __init__(
        self,
        raft: Raft,
        machine: WithAutopilot,
        clock: Clock,
        detector: FailureDetector,
        reachability: Reachability,
        dead_after_s: float,
    ) -> None:
        self._raft = raft
        self._machine = machine
        self._clock = clock
        self._detector = detector
        self._reachability = reachability
        self._dead_after_s = dead_after_s
        self._samples: dict[tuple[str, int | None], MemberRecord] = {}  # by ID and incarnation
        self._sampled_at = 0.0
        self._sampled_term = -1
        self._ready_at = 0.0  # the time of the first sample in that term

    def current(self, now: float) -> dict[str, MemberRecord]:
        """Return every member's record by ID, in the order of the configuration."""
        records = {}
        for server in self._raft.config.servers:
            record = self._own_record() if server.id == self._raft.id else self._follower_record(server.id, now)
            record.info = self._detector.roster.info(server.id)
            record.moved_to = self._reachability.moved_to(server, now)
            record.is_leaving = self._detector.is_marked(server.id)
            self._add_health(record, now)
            records[server.id] = record
        return records

    def links(self, now: float) -> LinkEvidence:
        """Return what's known about the links between the followers."""
        return self._reachability.links.evidence(now)

    def sample(self, now: float) -> dict[str, MemberRecord]:
        """Return the current records, and measure from them how long each member's health stays the same."""
        records = self.current(now)
        self._samples = {(record.id, record.incarnation): record for record in records.values()}
        if self._sampled_term != self._raft.term:
            self._ready_at = now
        self._sampled_at, self._sampled_term = now, self._raft.term
        return records

    def awaits_first_replies(self, now: float) -> bool:
        """Return whether it's too early in the term to tell if every member is healthy."""
        raft = self._raft
        wait_s = min(self._machine.config.last_contact_threshold_ns / 1e9, raft.settings.election_timeout_min_s)
        is_new = raft.ready and (self._sampled_term != raft.term or now - self._ready_at < wait_s)
        return is_new and any(progress.match < raft.term_start_index for progress in raft.progress.values())

    def _own_record(self) -> MemberRecord:
        raft = self._raft
        return MemberRecord(
            raft.id,
            raft.bootstrap.incarnation,
            last_index=raft.log.last_index,
            reached_round=raft.round + 1,  # The leader needs no round to know that it's running.
            join_id=self._detector.join_id(raft.id),
        )

    def _follower_record(self, id: str, now: float) -> MemberRecord:
        raft, reachability = self._raft, self._reachability
        progress = raft.progress[id]
        unreached_s = reachability.unreached_s(id, now)
        return MemberRecord(
            id,
            progress.incarnation,
            keeps_up=keeps_up(raft, progress, now),
            has_caught_up=has_caught_up(raft, progress, now),
            lost_disk_s=now - progress.lost_disk_since if progress.lost_disk else None,
            contact_s=max(now - progress.contact, 0.0),
            last_index=progress.match,
            reached_round=reachability.reached_round(id),
            unreached_s=unreached_s,
            is_unreachable=reachability.is_unreachable(id, now),
            is_dead=unreached_s >= self._dead_after_s,
            join_id=reachability.join_id(id),
        )

    def _add_health(self, record: MemberRecord, now: float) -> None:
        if record.is_dead:
            record.trouble = Trouble(UNREACHED, record.unreached_s, self._dead_after_s)
        else:
            record.trouble = trouble(self._raft, record.id, self._machine.config, now)
        sample = self._samples.get((record.id, record.incarnation))
        if sample is None or self._sampled_term != self._raft.term or sample.is_healthy != record.is_healthy:
            record.stable_since_ns = self._clock.wall_ns()
        else:
            record.stable_s = sample.stable_s + (now - self._sampled_at)
            record.stable_since_ns = sample.stable_since_ns
