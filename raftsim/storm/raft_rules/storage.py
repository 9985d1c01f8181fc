"""What a server must recover, write, apply, and keep (paper Figure 2 and section 7; dissertation 4.1 and chapter 5)."""

from collections import deque
from dataclasses import dataclass
from math import inf

from raftsim.raft.config import Config
from raftsim.raft.log import Entry, HardState, Restored, SnapshotMeta
from raftsim.raft.output import Output, Write
from raftsim.raft.roles import FOLLOWER
from raftsim.storm.raft_rules import rule
from raftsim.storm.raft_rules.rule import RuleBroken
from raftsim.storm.raft_rules.server import Server


@dataclass(slots=True)
class _PendingWrite:
    seq: int
    hard: HardState
    last_index: int
    since: float


class Storage:
    """Follows a server's writes. `durable_index` and `durable_hard` are what its disk has confirmed."""

    def __init__(self, server: Server, restored: Restored) -> None:
        self._server = server
        snapshot = restored.snapshot
        self.durable_index = self._written_index = restored.base_index + len(restored.entries)
        self.durable_hard = self._written_hard = restored.hard
        self._pending: deque[_PendingWrite] = deque()
        self._last_seq = 0
        self._received: SnapshotMeta | None = None  # a snapshot whose last chunk is being written
        self._received_seq = 0
        self._restore = snapshot  # what the next output must restore
        self._applied = 0 if snapshot is None else snapshot.index
        # The last committed configuration and all later ones, with their indexes.
        self._configs = [(0, Config())] if snapshot is None else [(snapshot.config_index, snapshot.config)]
        self._add_configs(self._applied + 1, restored.entries[self._applied - restored.base_index :])

    def check_start(self, restored: Restored) -> None:
        server = self._server
        raft = server.raft
        server.require_state(rule.RESTART, "its start", FOLLOWER, restored.hard.term, restored.hard.vote, None)
        commit = max(self._applied, restored.commit or 0)
        last_term = restored.entries[-1].term if restored.entries else restored.base_term
        if raft.commit != commit or server.log_end() != (last_term, self._written_index):
            actual = f"commit index {raft.commit} and last index {raft.log.last_index} (term {server.log_end()[0]})"
            stored = f"{commit} and {self._written_index} (term {last_term})"
            raise RuleBroken(rule.RESTART, f"started with {actual}, but its disk has {stored}")
        self._check_configs()
        self._check_durable_index()

    def stalled_s(self, now: float) -> float:
        return now - self._pending[0].since if self._pending else -inf

    # Output

    def check_output(self, output: Output | None, now: float) -> None:
        raft = self._server.raft
        if output is not None:
            if output.write is not None:
                self._record(output.write, now)
            if output.send_after_sync and output.sync_seq != self._last_seq:
                problem = f"holds its messages for write {output.sync_seq}, but its latest write is {self._last_seq}"
                raise RuleBroken(rule.PERSIST, problem)
            if output.apply is not None or output.restore is not None:
                self._check_apply(output)
        hard = self._written_hard
        if hard.term != raft.term or hard.vote != raft.vote or self._written_index != raft.log.last_index:
            written = f"term {hard.term}, a vote for {self._server.name(hard.vote)}, and index {self._written_index}"
            actual = f"{self._server.state()} with last index {raft.log.last_index}"
            raise RuleBroken(rule.PERSIST, f"ended a turn as {actual}, but has written {written}")
        if self._applied != raft.commit or self._restore is not None:
            raise RuleBroken(rule.APPLY, f"has commit index {raft.commit}, but doesn't apply everything up to it")

    def _record(self, write: Write, now: float) -> None:
        self._last_seq = write.seq
        self._written_hard = write.hard or self._written_hard
        if write.first_index:
            if write.first_index <= self._written_index:
                self._truncate(write.first_index - 1)
            self._written_index = write.first_index + len(write.entries) - 1
            self._add_configs(write.first_index, write.entries)
            self._check_configs()
            self._check_durable_index()
        self._pending.append(_PendingWrite(write.seq, self._written_hard, self._written_index, now))
        if write.chunk is not None and write.chunk.last:
            self._received, self._received_seq = write.chunk.meta, write.seq

    def _truncate(self, last_index: int) -> None:
        self.durable_index = min(self.durable_index, last_index)
        self._written_index = min(self._written_index, last_index)
        for write in self._pending:
            write.last_index = min(write.last_index, last_index)
        self._configs = [config for config in self._configs if config[0] <= last_index]

    def _check_apply(self, output: Output) -> None:
        commit = self._server.raft.commit
        first, last = output.apply or (commit, commit)
        if output.restore != self._restore or first != self._applied or last != commit:
            actual = f"entries {first + 1} to {last} (snapshot: {output.restore and output.restore.index})"
            expected = f"{self._applied + 1} to {commit} (snapshot: {self._restore and self._restore.index})"
            raise RuleBroken(rule.APPLY, f"applies {actual}, instead of {expected}")
        self._applied, self._restore = commit, None
        self._check_configs()

    # Syncs

    def snapshot_in(self, seq: int) -> SnapshotMeta | None:
        """Return the received snapshot that becomes durable with write `seq`, if any."""
        return self._received if self._received_seq <= seq else None

    def record_sync(self, seq: int) -> None:
        while self._pending and self._pending[0].seq <= seq:
            write = self._pending.popleft()
            self.durable_hard = write.hard
            self.durable_index = max(self.durable_index, write.last_index)
        if self._received_seq <= seq:
            self._received = None

    def record_install(self, meta: SnapshotMeta) -> None:
        """Record a snapshot's installation, after its effect on the log has been checked."""
        self._truncate(self._server.raft.log.last_index)
        self.durable_index = max(self.durable_index, meta.index)
        self._written_index = max(self._written_index, meta.index)
        self._applied, self._restore = meta.index, meta
        later = [config for config in self._configs if config[0] > meta.index]
        self._configs = [(meta.config_index, meta.config), *later]

    def check_sync(self) -> None:
        if self._server.raft.unwritten_from is None:  # Otherwise, only the next write shows what was truncated.
            self._check_durable_index()

    def _check_durable_index(self) -> None:
        actual = self._server.raft.durable.index
        if actual != self.durable_index:
            problem = f"treats its log as durable up to index {actual}, but it's durable up to {self.durable_index}"
            raise RuleBroken(rule.DURABLE_INDEX, problem)

    # Configurations

    def _add_configs(self, first_index: int, entries: list[Entry]) -> None:
        for offset, entry in enumerate(entries):
            data = entry.data
            if isinstance(data, Config):
                self._configs.append((first_index + offset, data))

    def _check_configs(self) -> None:
        raft, configs = self._server.raft, self._configs
        while len(configs) > 1 and configs[1][0] <= raft.commit:
            del configs[0]
        if raft.configs != configs:
            actual, expected = [index for index, _ in raft.configs], [index for index, _ in configs]
            difference = f"at indexes {expected}" if actual != expected else "different ones"
            problem = f"uses the configurations at indexes {actual}, but its last committed and later ones are"
            raise RuleBroken(rule.ACTIVE_CONFIG, f"{problem} {difference}")

    # Compaction

    def check_compaction(self, meta: SnapshotMeta, trailing: int, old_base: int, old_snapshot: int) -> None:
        """`old_base` and `old_snapshot` are the indexes of the last compacted entry and the last snapshot before."""
        raft = self._server.raft
        log = raft.log
        base = old_base if meta.index <= old_snapshot else max(old_base, meta.index - trailing)
        snapshot = max(meta.index, old_snapshot)
        actual = (0 if raft.snapshot is None else raft.snapshot.index, log.base_index, log.last_index)
        expected = (snapshot, base, self._server.before.last_index)
        if actual != expected:
            problem = f"has the snapshot, compacted, and last indexes {actual} instead of {expected}"
            raise RuleBroken(rule.COMPACT, f"{problem} after a snapshot at index {meta.index}")
        if meta.index > old_snapshot and log.term_at(meta.index) != meta.term:
            problem = f"has term {log.term_at(meta.index)} at index {meta.index}, but its snapshot has term {meta.term}"
            raise RuleBroken(rule.COMPACT, problem)
