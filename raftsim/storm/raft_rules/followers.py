"""What a leader may believe about its followers, given their replies in its term (paper Figure 2)."""

from dataclasses import dataclass
from math import inf
from typing import Final

from raftsim.raft.config import Config
from raftsim.raft.messages import Append, AppendReply, InstallReply, Message
from raftsim.raft.progress import REPLICATE, SNAPSHOT, Progress
from raftsim.storm.raft_rules import rule
from raftsim.storm.raft_rules.quorums import holds_vote, voters_of
from raftsim.storm.raft_rules.rule import RuleBroken
from raftsim.storm.raft_rules.server import Server

_CONGESTED_ROUNDS: Final = 256
_LOOP_REPLIES: Final = 500  # Such a loop could otherwise keep a simulation busy for hours.


@dataclass(slots=True)
class Peer:
    """The replies from a follower's current disk. `progress` is the leader's own record."""

    progress: Progress
    since: float  # when the leader started sending to this disk
    incarnation: int | None = None
    counts: bool = True  # false unless the disk holds a vote or is still unknown
    match: int = 0
    round: int = 0  # the latest round that it answered
    contact: float = -inf  # when that round started, unless the reply took longer than an election timeout
    # A catch-up round ends when the follower has the entries that the leader had at its start (dissertation 4.2.1).
    goal: int = 0
    goal_since: float = 0.0
    last_goal_s: float = inf  # how long the last one took
    offset: int = 0  # in its last reply to a snapshot chunk
    idle_replies: int = 0  # its replies in that round since it last acknowledged more data


@dataclass(slots=True)
class Round:
    """The start of a heartbeat round, and the leader's indexes just before it."""

    start: float
    last_index: int
    commit: int


class Followers:
    """`rounds` has the rounds of the last election timeout, and `old_commit` is a commit index from before them."""

    def __init__(self, server: Server) -> None:
        self.peers: dict[str, Peer] = {}
        self.rounds: dict[int, Round] = {}
        self.round = server.raft.round
        self.old_commit = 0
        self._server = server
        self._oldest_round = self.round + 1
        self._next_before = 0  # the next index that the current rejection must lower, or 0 if it needn't

    def check_members(self, now: float) -> None:
        """Follow a membership change. A removed server stays until a configuration without it is committed."""
        server = self._server
        raft = server.raft
        index, config = raft.configs[-1]
        members = {member.id for member in config.servers} - {raft.id}
        expected = members if index <= raft.commit and not config.outgoing else members | self.peers.keys()
        if raft.progress.keys() != expected:
            problem = f"replicates to {server.names(raft.progress)} instead of {server.names(expected)}"
            raise RuleBroken(rule.MEMBERS, f"{problem} with the configuration at index {index}")
        self.peers = {id: self.peers.get(id) or self._new_peer(progress, now) for id, progress in raft.progress.items()}
        self.count_votes(config)
        for id, peer in self.peers.items():
            self._check_indexes(id, peer)

    def _new_peer(self, progress: Progress, now: float) -> Peer:
        return Peer(progress, now, goal=self._server.raft.log.last_index, goal_since=now)

    def count_votes(self, config: Config) -> None:
        """Determine whose replies count. `config` must be the leader's latest configuration."""
        for id, peer in self.peers.items():
            peer.counts = peer.incarnation is None or holds_vote(config, id, peer.incarnation)
            has_lost_disk = not peer.counts and id in voters_of(config)
            if peer.progress.lost_disk != has_lost_disk:
                problem = f"{'ignores' if peer.progress.lost_disk else 'counts'} {self._server.name(id)}'s replies"
                disk = f"incarnation {peer.incarnation} {'holds no' if has_lost_disk else 'has not lost its'} vote"
                raise RuleBroken(rule.MATCH_INDEX, f"{problem}, but its {disk}")

    def note_rounds(self, now: float) -> None:
        """Record the rounds that the current input started, or the end of the turn."""
        raft, before = self._server.raft, self._server.before
        while self.round < raft.round:
            self.round += 1
            self.rounds[self.round] = Round(now, before.last_index, before.commit)

    def forget_old_rounds(self, now: float) -> None:
        cutoff = now - self._server.raft.settings.election_timeout_max_s
        while self.rounds[self._oldest_round].start < cutoff:
            self.old_commit = self.rounds.pop(self._oldest_round).commit
            self._oldest_round += 1

    # Quorums. The leader is included, and only counts if it's a voter.

    def answered(self, round: int) -> list[str]:
        return [self._server.raft.id, *[id for id, peer in self.peers.items() if peer.counts and peer.round >= round]]

    def stored(self, index: int) -> list[str]:
        return [self._server.raft.id, *[id for id, peer in self.peers.items() if peer.counts and peer.match >= index]]

    def in_contact(self, now: float, within_s: float, *, generous: bool) -> list[str]:
        """A new follower counts until its first reply. If `generous`, a reply to an old round doesn't end that."""
        ids = [self._server.raft.id]
        for id, peer in self.peers.items():
            contact = max(peer.contact, peer.since) if generous or not peer.round else peer.contact
            if peer.counts and now - contact <= within_s:
                ids.append(id)
        return ids

    # Replies

    def expect_rejection(self, reply: AppendReply) -> None:
        peer = self.peers.get(reply.src)
        self._next_before = 0
        if peer is not None and peer.incarnation in (None, reply.incarnation) and not reply.urgent:
            progress = peer.progress
            is_latest = reply.round >= progress.probe_round and reply.index == progress.next - 1
            if is_latest and reply.index > peer.match and progress.state != SNAPSHOT:
                self._next_before = progress.next

    def check_reply(self, peer: Peer, reply: AppendReply | InstallReply, config: Config, now: float) -> Peer:
        """Record a reply from the current term, and return its sender's record."""
        server = self._server
        id = reply.src
        if peer.incarnation != reply.incarnation:
            if peer.incarnation is not None:  # Whatever another disk acknowledged is gone.
                peer = self.peers[id] = self._new_peer(server.raft.progress.get(id) or Progress(1, now), now)
            peer.incarnation = reply.incarnation
            peer.counts = holds_vote(config, id, reply.incarnation)
            if server.raft.configs[-1][0] == server.before.config_index:
                self.count_votes(config)
        if reply.round > peer.round:
            peer.round = reply.round
            peer.idle_replies = 0
            round = self.rounds.get(reply.round)
            if round is not None:
                peer.contact = round.start
        elif reply.round == peer.round:
            self._count_reply(peer, reply)
        progress = peer.progress
        if not isinstance(reply, AppendReply):
            if reply.done:
                peer.match = max(peer.match, reply.index)
        elif reply.ok:
            if reply.index > peer.match:
                peer.match = reply.index
            if peer.match >= peer.goal and not reply.urgent:
                peer.goal, peer.last_goal_s, peer.goal_since = server.before.last_index, now - peer.goal_since, now
            inflight = progress.window.inflight
            if inflight and inflight[0].end <= reply.index and progress.state == REPLICATE:
                problem = f"still waits for {server.name(id)} to acknowledge index {inflight[0].end}"
                raise RuleBroken(rule.SEND_ENTRIES, f"{problem}, after it acknowledged index {reply.index}")
        elif self._next_before and progress.next >= self._next_before:
            problem = f"has next index {progress.next} for {server.name(id)}, which rejected index {reply.index}"
            raise RuleBroken(rule.NEXT_INDEX, problem)
        return peer

    def _count_reply(self, peer: Peer, reply: AppendReply | InstallReply) -> None:
        if isinstance(reply, InstallReply):
            has_more, peer.offset = reply.offset > peer.offset, reply.offset
        else:
            has_more = reply.ok and reply.index > peer.match
        peer.idle_replies = 0 if has_more else peer.idle_replies + 1
        if peer.idle_replies == _LOOP_REPLIES:
            problem = f"got {_LOOP_REPLIES} replies from {self._server.name(reply.src)} in round {reply.round}"
            raise RuleBroken(rule.MESSAGE_LOOP, f"{problem} without any progress")

    def check_progress(self, id: str, peer: Peer) -> None:
        server = self._server
        raft, progress = server.raft, peer.progress
        self._check_indexes(id, peer)
        if progress.answered_round != peer.round or progress.confirmed_contact > peer.contact:
            actual = _describe_round(progress.answered_round, progress.confirmed_contact)
            expected = _describe_round(peer.round, peer.contact)
            raise RuleBroken(rule.CONTACT, f"credits {server.name(id)} with {actual}, but it answered {expected}")
        if progress.next <= raft.log.last_index and not raft.entries_to_send:
            self._check_busy(id, progress)

    def _check_indexes(self, id: str, peer: Peer) -> None:
        server, progress = self._server, peer.progress
        if progress.match != peer.match:
            problem = f"has match index {progress.match} for {server.name(id)}, whose disk acknowledged {peer.match}"
            raise RuleBroken(rule.MATCH_INDEX, f"{problem} in term {server.before.term}")
        last_index = server.raft.log.last_index
        if not peer.match < progress.next <= last_index + 1:
            problem = f"has next index {progress.next} for {server.name(id)}"
            raise RuleBroken(rule.NEXT_INDEX, f"{problem}, outside {peer.match + 1} to {last_index + 1}")

    # Sending

    def check_windows(self) -> None:
        raft = self._server.raft
        for id, progress in raft.progress.items():
            if progress.next <= raft.log.last_index:
                self._check_busy(id, progress)
            count = len(progress.window.inflight)
            if count > raft.settings.max_inflight_appends and progress.state != SNAPSHOT:
                problem = f"has {count} Appends in flight to {self._server.name(id)}"
                raise RuleBroken(rule.LIMITS, f"{problem}, but the limit is {raft.settings.max_inflight_appends}")

    def _check_busy(self, id: str, progress: Progress) -> None:
        """Require that something is on its way to a follower that's behind."""
        transfer = progress.transfer
        if progress.window.inflight or (transfer is not None and (transfer.reading or transfer.acknowledged)):
            return
        server = self._server
        indexes = f"{progress.next} to {server.raft.log.last_index}"
        raise RuleBroken(rule.SEND_ENTRIES, f"sends nothing to {server.name(id)}, which needs indexes {indexes}")

    def without_append(self, messages: list[Message], now: float) -> list[str]:
        """Return the followers that get no Append, unless one was sent recently and their link is congested."""
        raft = self._server.raft
        recipients = {message.dst for message in messages if type(message) is Append and not message.urgent}
        missed = []
        for id, peer in self.peers.items():
            if id not in recipients:
                progress = peer.progress
                is_behind = progress.next <= raft.log.last_index or progress.state == SNAPSHOT
                is_congested = is_behind or raft.round - progress.ordered_round > _CONGESTED_ROUNDS
                if not is_congested or now - progress.heartbeat_sent >= raft.settings.heartbeat_interval_s / 2:
                    missed.append(id)
        return missed


def _describe_round(round: int, start: float) -> str:
    return f"round {round} ({'no known start' if start == -inf else f'started at {start:.3f} s'})"
