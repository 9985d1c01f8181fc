"""When a leader may confirm a read, and when it must (dissertation 6.4 and 6.4.1)."""

from dataclasses import dataclass

from raftsim.raft.config import Config
from raftsim.storm.raft_rules import rule
from raftsim.storm.raft_rules.followers import Followers
from raftsim.storm.raft_rules.quorums import is_quorum
from raftsim.storm.raft_rules.rule import RuleBroken
from raftsim.storm.raft_rules.server import Server


@dataclass(slots=True)
class _Read:
    min_index: int
    first_round: int  # the first round that started after the read arrived
    due_round: int = 0  # the latest round at the end of its turn


class Reads:
    """`pending` has the unconfirmed reads by ID, oldest first. `term_start` is the index of the term's first entry."""

    def __init__(self, server: Server, followers: Followers, term_start: int) -> None:
        self.pending: dict[int, _Read] = {}
        self._server = server
        self._followers = followers
        self._term_start = term_start
        self._new: list[_Read] = []
        self._checked = 0  # how many of the current turn's confirmed reads have been checked

    def record(self, id: int) -> None:
        read = self.pending[id] = _Read(max(self._server.raft.commit, self._term_start), self._followers.round + 1)
        self._new.append(read)

    def check_input(self, config: Config) -> None:
        """Check the reads that a reply or a heartbeat confirmed, while `config` was in effect."""
        ready = self._server.raft.ready_reads
        self._check_confirmed(ready, config, has_lease=False)
        self._checked = len(ready)

    def check_none_overdue(self, config: Config) -> None:
        for read in self.pending.values():
            answered = self._followers.answered(read.due_round)
            if read.due_round and is_quorum(config, answered):
                problem = f"hasn't confirmed a read, although {self._server.names(answered)} answered its round"
                raise RuleBroken(rule.CONFIRM_READS, f"{problem} ({read.due_round})")
            break

    def check_turn(self, ready: list[tuple[int, int]], now: float, *, told_successor: bool) -> bool:
        """Check the reads in a turn's output, and return whether its new reads need a heartbeat round."""
        has_lease = len(ready) > self._checked and not told_successor and self._has_lease(now)
        self._check_confirmed(ready, self._server.raft.configs[-1][1], has_lease=has_lease)
        self._checked = 0
        new, self._new = self._new, []
        for read in new:
            read.due_round = max(self._followers.round, read.first_round)
        return bool(new) and bool(self.pending) and not has_lease

    def _check_confirmed(self, ready: list[tuple[int, int]], config: Config, *, has_lease: bool) -> None:
        server, followers = self._server, self._followers
        for id, index in ready[self._checked :]:
            read = self.pending.pop(id, None)
            if read is None:
                raise RuleBroken(rule.CONFIRM_READS, f"confirmed a read that isn't pending in term {server.raft.term}")
            max_index = max(server.raft.commit, self._term_start)
            if not read.min_index <= index <= max_index:
                problem = f"confirmed a read at index {index}, outside {read.min_index} to {max_index}"
                raise RuleBroken(rule.READ_INDEX, f"{problem} (its term starts at index {self._term_start})")
            answered = followers.answered(read.first_round)
            if not has_lease and (followers.round < read.first_round or not is_quorum(config, answered)):
                evidence = f"only {server.names(answered)} followed it after the read arrived"
                raise RuleBroken(rule.CONFIRM_READS, f"confirmed a read without a valid lease, although {evidence}")

    def _has_lease(self, now: float) -> bool:
        raft = self._server.raft
        settings = raft.settings
        if not settings.lease_reads or raft.commit < self._term_start:
            return False
        lease_s = settings.election_timeout_min_s / (1 + settings.max_clock_drift)
        peers = self._followers.peers
        bound = [id for id, peer in peers.items() if peer.counts and now < peer.contact + lease_s]
        return is_quorum(raft.configs[-1][1], [raft.id, *bound])
