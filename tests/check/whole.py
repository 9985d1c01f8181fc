"""The slow form of the invariants: it looks through whole logs and whole histories from the beginning every time.

It checks the checkers: it shares no code with them, which see each event once and keep hashes. Invariants about a
single message have no such form (up-to-date votes, message sanity, durable before send, leadership transfer), nor have
exceptions, and reads, whose events do not name their beginning.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import combinations, pairwise, product
from typing import Any

from raftsim.trace.events import (
    APPLY,
    COMMIT,
    CONFIG,
    CRASH,
    DELIVER,
    RESTORE,
    ROLE,
    SEND,
    SNAPSHOT,
    START,
    SYNCED,
    WIPE,
    WRITE,
    Event,
)

# The invariants over whole logs and histories, each as a list of conditions (paper Figure 3).

Log = list[Any]  # of entries, from index 1 on


def index_of(snapshot: Any) -> int:
    return 0 if snapshot is None else int(snapshot.index)


def holds_end(log: Log, meta: Any) -> bool:
    return len(log) >= meta.index and bool(log[meta.index - 1].term == meta.term)


def configs(log: Log) -> list[tuple[int, Any]]:
    return [(index, entry.data) for index, entry in enumerate(log, 1) if type(entry.data).__name__ == "Config"]


def _election_safety(whole: Whole) -> Iterator[bool]:
    return (len(who) == 1 for who in whole.leaders.values())


def _one_vote(whole: Whole) -> Iterator[bool]:
    for server in whole.servers.values():
        yield all(len(votes) == 1 for votes in server.promised.values())
        for votes in server.voted.values():
            yield all(one in (None, other) for one, other in pairwise(votes))


def _append_only(whole: Whole) -> Iterator[bool]:
    for server in whole.servers.values():
        for old, new in pairwise(server.moments):
            if old.life == new.life and new.leads and new.leads == old.leads:
                yield new.log[: len(old.log)] == old.log


def _log_matching(whole: Whole) -> Iterator[bool]:
    """Compares all logs that ever existed."""
    prefixes: dict[tuple[int, int], Log] = {}
    for server in whole.servers.values():
        before: Log = []
        for moment in server.moments:
            same = next((i for i, (a, b) in enumerate(zip(before, moment.log, strict=False)) if a != b), len(before))
            for index in range(same + 1, len(moment.log) + 1):
                prefix = moment.log[:index]
                yield prefixes.setdefault((index, prefix[-1].term), prefix) == prefix
            before = moment.log


def _leader_completeness(whole: Whole) -> Iterator[bool]:
    for term, log, committed in whole.elected:
        needed = max((i for i in range(committed) if whole.committed_in[i] < term), default=-1) + 1
        yield log[:needed] == whole.committed[:needed]


def _state_machine_safety(whole: Whole) -> Iterator[bool]:
    return (one == other for entries in whole.applied.values() for one, other in pairwise(entries))


def _committed_immutable(whole: Whole) -> Iterator[bool]:
    for server in whole.servers.values():
        for old, new in pairwise(server.moments):
            if old.life != new.life:
                continue  # entries that were not durable yet may be lost
            held = 0
            while held < min(new.committed, len(old.log)) and old.log[held] == whole.committed[held]:
                is_replaced = held < len(new.log) and new.log[held] != old.log[held]
                term = max(new.earlier_term, new.log[held].term) if is_replaced else new.term
                if held >= new.known_committed and term < whole.committed_in[held]:
                    break  # the server may still follow a leader that's older than the commit
                held += 1
            yield new.log[:held] == old.log[:held]


def _ordering(whole: Whole) -> Iterator[bool]:
    for server in whole.servers.values():
        yield all(terms == sorted(terms) for terms in server.terms.values())
        yield all(one < other for commits in server.commits.values() for one, other in pairwise(commits))
        yield all(other == one + 1 for applied in server.applied.values() for one, other in pairwise(applied))
        yield all(before <= index for before, index in server.restored)


def _configuration_safety(whole: Whole) -> Iterator[bool]:
    """Check that the quorums of consecutive configurations overlap."""
    for server in whole.servers.values():
        for moment in server.moments[-1:]:
            for (old_index, old), (new_index, new) in pairwise(configs(moment.log)):
                if not new.outgoing and old.outgoing == new.voters != old.voters:  # only its own leader rolls it back
                    yield moment.log[old_index - 1].term == moment.log[new_index - 1].term
                yield all(one & other for one, other in product(_quorums(old), _quorums(new)))


def _quorums(config: Any) -> list[set[str]]:
    halves = [_majorities(half) for half in (config.voters, config.outgoing) if half]
    return [set().union(*chosen) for chosen in product(*halves)]


def _majorities(voters: Sequence[str]) -> list[set[str]]:
    return [set(some) for some in combinations(voters, len(voters) // 2 + 1)]


def _equal_snapshots(whole: Whole) -> Iterator[bool]:
    return (one[1] == other[1] for one, other in combinations(whole.snapshots, 2) if one[0].index == other[0].index)


def _snapshots_committed(whole: Whole) -> Iterator[bool]:
    for meta, _ in whole.snapshots:
        past = whole.committed[: meta.index]
        yield holds_end(past, meta) and configs(past)[-1] == (meta.config_index, meta.config)


STATED: dict[str, Callable[[Whole], Iterator[bool]]] = {
    "election safety": _election_safety,
    "one vote per term": _one_vote,
    "leader append-only": _append_only,
    "log matching": _log_matching,
    "leader completeness": _leader_completeness,
    "state machine safety": _state_machine_safety,
    "committed is immutable": _committed_immutable,
    "ordering": _ordering,
    "configuration safety": _configuration_safety,
    "equal snapshots": _equal_snapshots,
    "snapshots are committed": _snapshots_committed,
}


LEADER = "leader"
Hard = tuple[int, str | None]


@dataclass(slots=True)
class Moment:
    """The log of a server after a write. `committed`: how many entries leaders had committed by then."""

    life: int
    leads: int  # the term in which it leads, 0 if it does not
    log: Log
    committed: int
    term: int
    known_committed: int  # the server's own commit index
    earlier_term: int  # the term that it had written before this write


@dataclass(slots=True)
class ServerHistory:
    """One server since its disk was new. Lists are histories; some are kept separately for each life."""

    log: Log = field(default_factory=list)
    durable: Log = field(default_factory=list)
    hard: Hard = (0, None)
    durable_hard: Hard = (0, None)
    pending: list[Any] = field(default_factory=list)
    snapshot: Any = None
    half: Any = None  # a snapshot whose last chunk was being written at a crash
    life: int = 0
    role: str = "follower"
    incarnation: int = 0
    config_index: int = 0  # of the configuration in force, as the server reports it
    moments: list[Moment] = field(default_factory=list)
    promised: defaultdict[int, set[str]] = field(default_factory=lambda: defaultdict(set))  # by term: told, or durable
    voted: defaultdict[tuple[int, int], list[str | None]] = field(
        default_factory=lambda: defaultdict(list)
    )  # life, term
    terms: defaultdict[int, list[int]] = field(default_factory=lambda: defaultdict(list))  # by life
    commits: defaultdict[int, list[int]] = field(default_factory=lambda: defaultdict(list))  # by life
    applied: defaultdict[int, list[int]] = field(default_factory=lambda: defaultdict(list))
    restored: list[tuple[int, int]] = field(default_factory=list)  # (applied before, index of the snapshot)


class Whole:
    """Give every event to `observe`; `broken` has the names of all invariants that were broken so far."""

    def __init__(self, names: Mapping[str, str]) -> None:
        self.names = names  # of servers, by id
        self.servers: dict[str, ServerHistory] = {}
        self.lost: defaultdict[str, list[tuple[int, Log]]] = defaultdict(list)  # the logs of wiped disks
        self.committed: Log = []
        self.committed_in: list[int] = []  # the term of the leader that committed it
        self.applied: defaultdict[int, list[Any]] = defaultdict(list)  # by index, of all servers
        self.leaders: defaultdict[int, set[tuple[str, int]]] = defaultdict(set)  # names and incarnations
        self.elected: list[tuple[int, Log, int]] = []  # term, log, and the commit index by then
        self.grants: list[Any] = []  # replies that grant a vote
        self.replies: list[Any] = []  # delivered ones that acknowledge entries or a snapshot
        self.snapshots: list[tuple[Any, str]] = []
        self.at_once: set[str] = set()  # violations that only the current event shows

    def observe(self, event: Event) -> None:
        name, subject = event.node, event.subject
        if name and event.kind in _TAKES:
            _TAKES[event.kind](self, name, self.servers.setdefault(name, ServerHistory()), subject)

    # events

    def _start(self, _: str, server: ServerHistory, restored: Any) -> None:
        if server.half is not None and restored.snapshot == server.half:
            self._install(server, server.half)
            self._stand(server)
        server.half = None
        base = restored.base_index
        beginning = server.durable if len(server.durable) >= base else self.committed
        found = [*beginning[:base], *restored.entries]
        hard, given = (restored.hard.term, restored.hard.vote), server.durable_hard
        if server.snapshot is not None and server.snapshot.term > given[0]:
            given = (server.snapshot.term, None)
        if server.life and (found != server.durable or hard != given or restored.snapshot != server.snapshot):
            self.at_once.add("restored as written")
        server.life += 1
        server.log, server.durable = found, [*found]
        server.hard = server.durable_hard = hard
        server.snapshot = restored.snapshot
        if not base <= index_of(restored.snapshot) <= len(found):
            self.at_once.add("ordering")
        server.applied[server.life] = [0]
        server.pending, server.role = [], "follower"
        server.config_index = max((index for index, _ in configs(found)), default=0)
        server.incarnation = 0 if restored.hard.founder else restored.incarnation
        server.voted[server.life, hard[0]].append(hard[1])
        if hard[1] is not None:
            server.promised[hard[0]].add(hard[1])
        self._remember(server, hard[0])

    def _write(self, _: str, server: ServerHistory, write: Any) -> None:
        earlier_term = server.hard[0]
        if write.hard is not None:
            server.hard = (write.hard.term, write.hard.vote)
            server.terms[server.life].append(write.hard.term)
            server.incarnation = 0 if write.hard.founder else server.incarnation
            server.voted[server.life, write.hard.term].append(write.hard.vote)
        if write.entries:
            if write.first_index > len(server.log) + 1:
                self.at_once.add("ordering")
            server.log[write.first_index - 1 :] = write.entries
            self._remember(server, earlier_term)
            self._goes_by_the_last(server)
        server.pending.append(write)

    def _crash(self, name: str, server: ServerHistory, seq: int) -> None:
        """The chunk of the last surviving write may be lost, because it is written after the record."""
        last = [write.chunk for write in server.pending if write.seq == seq and write.chunk is not None]
        server.half = last[0].meta if last and last[0].last else None
        self._synced(name, server, seq, whole=server.half is None)

    def _synced(self, _: str, server: ServerHistory, seq: int, *, whole: bool = True) -> None:
        while server.pending and server.pending[0].seq <= seq:
            write = server.pending.pop(0)
            if write.hard is not None:
                server.durable_hard = (write.hard.term, write.hard.vote)
            if write.entries and write.first_index <= len(server.durable) + 1:
                server.durable[write.first_index - 1 :] = write.entries
            if write.chunk is not None and write.chunk.last and (whole or write.seq < seq):
                self._install(server, write.chunk.meta)
            self._stand(server)

    def _install(self, server: ServerHistory, meta: Any) -> None:
        if server.snapshot is None or server.snapshot.index < meta.index:
            server.snapshot = meta
        beyond = meta.index > max(server.commits[server.life], default=0)
        if beyond and not holds_end(server.log, meta):
            server.log = self.committed[: meta.index]

    def _stand(self, server: ServerHistory) -> None:
        if server.snapshot is not None and not holds_end(server.durable, server.snapshot):
            server.durable = self.committed[: server.snapshot.index]

    def _kept(self, _: str, server: ServerHistory, kept: Any) -> None:
        self.snapshots.append(kept)
        received = any(write.chunk is not None and write.chunk.meta == kept[0] for write in server.pending)
        if not received and kept[0].index > server.applied[server.life][-1]:
            self.at_once.add("ordering")
        if server.snapshot is None or server.snapshot.index < kept[0].index:
            server.snapshot = kept[0]
            self._stand(server)

    def _wipe(self, name: str, server: ServerHistory, _: object) -> None:
        self.lost[name].append((server.incarnation, server.durable))
        self.servers[name] = ServerHistory()

    def _role(self, name: str, server: ServerHistory, role: Any) -> None:
        server.role = role.role
        server.terms[server.life].append(role.term)
        if role.role in ("pre-candidate", "candidate") and not self._may_stand(name, server):
            self.at_once.add("voters only")
        if role.role == LEADER:
            self.leaders[role.term].add((name, server.incarnation))
            self.elected.append((role.term, [*server.log], len(self.committed)))
            if not self._is_elected(server, role.term, role.leader):
                self.at_once.add("voters only")

    def _commit(self, name: str, server: ServerHistory, commit: Any) -> None:
        server.commits[server.life].append(commit.index)
        if commit.role != LEADER:
            if commit.index > len(self.committed):
                self.at_once.add("commit quorum")
            return
        log = server.log[: commit.index]
        if len(log) < commit.index:
            self.at_once.add("ordering")
        if server.durable[: commit.index] != log or len(log) < commit.index:
            self.at_once.add("committed is durable")
        if not log or log[-1].term != commit.term or not self._is_on_a_quorum(name, server, log):
            self.at_once.add("commit quorum")
        new = log[len(self.committed) :]
        self.committed += new
        self.committed_in += [commit.term] * len(new)

    def _apply(self, _: str, server: ServerHistory, applied: tuple[int, Any]) -> None:
        index, entry = applied
        self.applied[index].append(entry)
        server.applied[server.life].append(index)
        if index > min(max(server.commits[server.life], default=index_of(server.snapshot)), len(server.log)):
            self.at_once.add("ordering")

    def _restore(self, _: str, server: ServerHistory, meta: Any) -> None:
        before = server.applied[server.life]
        server.restored.append((before[-1], meta.index))
        before[:] = [meta.index]
        if meta.index > min(max(server.commits[server.life], default=index_of(server.snapshot)), len(server.log)):
            self.at_once.add("ordering")
        self._goes_by_the_last(server)

    def _send(self, _: str, server: ServerHistory, message: Any) -> None:
        kind = type(message).__name__
        if kind == "VoteReply" and message.granted and not message.pre:
            self.grants.append(message)
            server.promised[message.term].add(message.dst)
        elif kind == "Vote" and not message.pre:
            server.promised[message.term].add(message.src)

    def _deliver(self, _: str, __: ServerHistory, message: Any) -> None:
        if getattr(message, "ok", False) or getattr(message, "done", False):
            self.replies.append(message)

    def _config(self, _: str, server: ServerHistory, config: Any) -> None:
        """Check that a leader starts a change only after the previous change is committed or rolled back.

        The leader must also have committed an entry in its current term.
        """
        before, server.config_index = server.config_index, config.index
        if server.role != LEADER:
            return
        commit = max(server.commits[server.life], default=index_of(server.snapshot))
        last = [(old.voters, old.outgoing) for _, old in configs(server.log[:commit])[-1:]]
        early = before > commit and last != [(config.config.voters, config.config.outgoing)]
        abandoned = any(outgoing == config.config.voters != voters for voters, outgoing in last)
        if abandoned and not config.config.outgoing:
            self.at_once.add("configuration safety")
        if early or commit > len(server.log) or server.log[commit - 1].term != max(server.terms[server.life]):
            self.at_once.add("configuration safety")

    # questions

    def _remember(self, server: ServerHistory, earlier_term: int) -> None:
        leads = max(server.terms[server.life]) if server.role == LEADER else 0
        term = max([server.hard[0], *server.terms[server.life]])
        commit = max(server.commits[server.life], default=index_of(server.snapshot))
        server.moments.append(
            Moment(server.life, leads, [*server.log], len(self.committed), term, commit, earlier_term)
        )

    def _may_stand(self, name: str, server: ServerHistory) -> bool:
        """Whether it has a vote in the last committed configuration of its log, or in a later one."""
        commit = max(server.commits[server.life], default=index_of(server.snapshot))
        found = configs(server.log)
        first = max((place for place, (index, _) in enumerate(found) if index <= commit), default=0)
        return any(
            self.names.get(member.id, member.id) == name and member.incarnation == server.incarnation
            for _, config in found[first:]
            for member in config.servers
            if member.id in (*config.voters, *config.outgoing)
        )

    def _goes_by_the_last(self, server: ServerHistory) -> None:
        if server.config_index != max((index for index, _ in configs(server.log)), default=0):
            self.at_once.add("configuration safety")

    def _is_elected(self, server: ServerHistory, term: int, id: str) -> bool:
        granted = {(grant.src, grant.incarnation) for grant in self.grants if (grant.term, grant.dst) == (term, id)}
        if server.durable_hard == (term, id):
            granted.add((id, server.incarnation))
        return self._is_quorum(server, lambda voter, incarnation: (voter, incarnation) in granted)

    def _is_on_a_quorum(self, leader: str, server: ServerHistory, log: Log) -> bool:
        """Whether a quorum holds this log durably, and the leader has been told so, if the events have deliveries."""
        replies = [reply for reply in self.replies if reply.term == log[-1].term and reply.index >= len(log)]
        told = {leader, *(self.names.get(reply.src, reply.src) for reply in replies)}

        def holds(voter: str, incarnation: int) -> bool:
            name = self.names.get(voter, voter)
            here = self.servers.get(name, ServerHistory())
            copies = [(here.incarnation, here.durable), *self.lost[name]]
            return (name in told or not self.replies) and any(
                which == incarnation and copy[: len(log)] == log for which, copy in copies
            )

        return self._is_quorum(server, holds)

    def _is_quorum(self, server: ServerHistory, counts: Any) -> bool:
        """Whether these servers are a majority of each half of the last configuration in the log."""
        config = configs(server.log)[-1][1]
        lives = {member.id: member.incarnation for member in config.servers}
        halves = [half for half in (config.voters, config.outgoing) if half]
        return all(2 * sum(counts(id, lives[id]) for id in half) > len(half) for half in halves)

    # the invariants

    def broken(self) -> set[str]:
        found = set(self.at_once)
        found |= {name for name, holds in STATED.items() if not all(holds(self))}
        return found


_TAKES: dict[str, Callable[[Whole, str, ServerHistory, Any], None]] = {
    START: Whole._start,
    WRITE: Whole._write,
    SYNCED: Whole._synced,
    CRASH: Whole._crash,
    SNAPSHOT: Whole._kept,
    WIPE: Whole._wipe,
    ROLE: Whole._role,
    COMMIT: Whole._commit,
    APPLY: Whole._apply,
    RESTORE: Whole._restore,
    SEND: Whole._send,
    DELIVER: Whole._deliver,
    CONFIG: Whole._config,
}
NAMES = {*STATED, "commit quorum", "committed is durable", "voters only", "restored as written"}
