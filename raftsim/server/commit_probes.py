"""Checks that a quorum could commit an entry now, without appending one.

A commit needs the leader's links and a quorum's disks, but heartbeats use no disk, and survive heavy packet loss. So
when an operator asks, the leader sends each follower a burst of probes. The follower echoes every probe, syncs a
scratch file next to its log, and reports the result. The protocol never sees any of this.
"""

from dataclasses import dataclass, field
from math import inf
from typing import Final

from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER
from raftsim.server.peer_messages import CommitProbe, PeerInfo
from raftsim.server.ports import Disk, Network
from raftsim.server.roster import Roster
from raftsim.server.status_types import ProbeResult, ProbeStatus

PROBES_SINCE: Final = 11  # the first peer protocol that has probes
BURST: Final = 16  # probes per follower and round
ASK: Final = "ask"  # from a follower, for an operator who can only reach that server
PROBE: Final = "probe"
ECHO: Final = "echo"
SYNCED: Final = "synced"

_INTERVAL_S: Final = 0.4  # Anyone may ask, so this limits the syncs and messages.
_FORGET_S: Final = 10.0  # Results are dropped if nobody has asked for this long.


@dataclass(slots=True)
class _Record:
    """The leader's results for one member. A round is identified by its start on the leader's clock."""

    echoes: dict[float, int] = field(default_factory=dict)  # for the rounds that may get more of them
    lost: int | None = None  # in the last round that's over
    waiting_since: float | None = None
    synced_round: float | None = None
    sync_s: float = 0.0
    error: str = ""


class CommitProbes:
    """Sends probes as the leader, and answers them as a follower."""

    def __init__(self, info: PeerInfo, raft: Raft, roster: Roster, network: Network, disk: Disk) -> None:
        self._info = info
        self._raft = raft
        self._roster = roster
        self._network = network
        self._disk = disk
        self._records: dict[str, _Record] = {}
        self._term = 0  # in which the records were made
        self._last_round = -inf
        self._served = "", 0.0  # the leader and round of the latest sync
        self._sync_started: float | None = None

    def ask(self, now: float) -> None:
        """Start a round, or ask the leader to."""
        leader = self._raft.leader
        if leader is None or not self._has_probes(leader) or 0 <= now - self._last_round < _INTERVAL_S:
            return
        if self._raft.role == LEADER:
            self._start_round(now)
        else:
            self._network.send(CommitProbe(self._info.id, leader, ASK))
        self._last_round = now

    def receive(self, message: CommitProbe, now: float) -> None:
        if message.kind == PROBE and message.src == self._raft.leader:
            self._network.send(CommitProbe(self._info.id, message.src, ECHO, message.round))
            self._sync(message.src, message.round, now)
        elif message.kind == ASK and self._raft.role == LEADER:
            self.ask(now)
        elif (record := self._records.get(message.src)) is not None:
            if message.kind == ECHO and message.round in record.echoes:
                record.echoes[message.round] += 1
            elif message.kind == SYNCED:
                record.waiting_since = None
                record.synced_round, record.sync_s, record.error = message.round, message.sync_s, message.error

    def disk_probed(self, error: str, now: float) -> None:
        """Report the sync's result to the leader that asked for it."""
        sync_s = 0.0 if self._sync_started is None else max(0.0, now - self._sync_started)
        self._sync_started = None
        leader, round = self._served
        result = CommitProbe(self._info.id, leader, SYNCED, round, sync_s, error)
        if leader == self._info.id:
            self.receive(result, now)
        else:
            self._network.send(result)

    def view(self, now: float) -> ProbeStatus | None:
        """Return the results, or None unless this server is the leader and has recently been asked."""
        if not self._is_current(now):
            return None
        members = self._raft.config.members()
        return {
            "limit_s": self._raft.settings.election_timeout_max_s / 2,
            "burst": BURST,
            "too_old": [id for id in members if self._is_too_old(id)],
            "servers": [self._result(id, record, now) for id, record in self._records.items() if id in members],
        }

    def _is_current(self, now: float) -> bool:
        return self._raft.role == LEADER and self._raft.term == self._term and now - self._last_round < _FORGET_S

    def _has_probes(self, id: str) -> bool:
        """An older server would treat a probe as a protocol violation."""
        peer = self._info if id == self._info.id else self._roster.info(id)
        return peer is not None and min(peer.peer_protocol, self._info.peer_protocol) >= PROBES_SINCE

    def _is_too_old(self, id: str) -> bool:
        return self._roster.info(id) is not None and not self._has_probes(id)

    def _start_round(self, now: float) -> None:
        earlier = self._records if self._is_current(now) else {}
        self._term = self._raft.term
        self._records = {id: earlier.get(id) or _Record() for id in self._raft.config.members() if self._has_probes(id)}
        for id, record in self._records.items():
            if record.waiting_since is None:
                record.waiting_since = now
            if id == self._info.id:
                record.lost = 0
                self._sync(id, now, now)
                continue
            self._count_losses(record, now)
            record.echoes[now] = 0
            for _ in range(BURST):
                self._network.send(CommitProbe(self._info.id, id, PROBE, now))

    def _sync(self, leader: str, round: float, now: float) -> None:
        if self._sync_started is None and (leader, round) != self._served:
            self._served, self._sync_started = (leader, round), now
            self._disk.probe()

    def _count_losses(self, record: _Record, now: float) -> None:
        """End the newest round that's complete or has timed out, along with the earlier ones."""
        timeout_s = self._raft.settings.election_timeout_max_s
        over = [round for round, count in record.echoes.items() if count >= BURST or abs(now - round) >= timeout_s]
        if over:
            record.lost = max(0, BURST - record.echoes[over[-1]])
            record.echoes = {round: count for round, count in record.echoes.items() if round > over[-1]}

    def _result(self, id: str, record: _Record, now: float) -> ProbeResult:
        self._count_losses(record, now)
        return {
            "id": id,
            "lost": record.lost,
            "age_s": None if record.synced_round is None else now - record.synced_round,
            "sync_s": record.sync_s,
            "waiting_s": 0.0 if record.waiting_since is None else now - record.waiting_since,
            "error": record.error,
        }
