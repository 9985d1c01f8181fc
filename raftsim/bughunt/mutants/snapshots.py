"""Snapshot and compaction mutants: how logs are compacted, and how snapshots are sent and installed."""

from collections.abc import Iterable

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions.snapshots import (
    chunks_from_two_leaders,
    newer_snapshot_corrupted,
    no_space_for_a_snapshot,
    power_loss_after_snapshot_install,
)
from raftsim.raft import replication, snapshot_transfer, snapshots
from raftsim.raft.log import SnapshotMeta
from raftsim.raft.messages import Append, AppendReply, Install
from raftsim.raft.output import Chunk
from raftsim.raft.raft import Raft
from raftsim.server.compaction import Compaction
from raftsim.server.storage import log_recovery
from raftsim.server.storage.errors import StorageError
from raftsim.server.storage.snapshot_file import Writer
from raftsim.server.storage.snapshots import Snapshots


@mutant("B46", "an old snapshot is installed over newer state", needs=("duplicate", "hold"), failed_check="ordering")
def old_snapshot_installed() -> None:
    """A follower installs every snapshot that it receives.

    A delayed or duplicated snapshot rolls the follower back, discarding entries that it has since committed and
    acknowledged.

    Source: Raft section 7; openraft#543, etcd#1763, camunda#6092
    """
    on_install, install = snapshots.on_install, snapshots.install_snapshot

    def accept_any_snapshot(raft: Raft, message: Install, now: float) -> None:
        commit, raft.commit = raft.commit, min(raft.commit, message.meta.index - 1)
        on_install(raft, message, now)
        raft.commit = max(commit, raft.commit)

    def overwrite(raft: Raft, meta: SnapshotMeta) -> None:
        raft.commit = min(raft.commit, meta.index - 1)
        install(raft, meta)

    replace(snapshots, "on_install", accept_any_snapshot)
    replace(snapshots, "install_snapshot", overwrite)


@mutant("B47", "conflicting entries survive a snapshot install", needs=("partition",), failed_check="liveness")
def conflict_survives_install() -> None:
    """A follower that installs a snapshot keeps its own log as long as the log reaches the snapshot's index.

    It doesn't compare the terms at that index. If they differ, the follower rejects every later Append.

    Source: Raft section 7 (Figure 13, step 6); hashicorp/raft#697, openraft#753
    """
    edit(snapshots, "install_snapshot", ("term_at(meta.index) == meta.term", "term_at(meta.index) is not None"))


@mutant(
    "B47",
    "entries that conflict with the snapshot survive a restart",
    needs=("partition", "power cut"),
    failed_check="restored as written",
)
def conflict_survives_restart() -> None:
    """At startup, a server loads its newest snapshot and all log entries after it, without checking for a conflict.

    Entries that were written before the snapshot arrived reappear, even though they were never committed.

    Source: Raft section 7 (Figure 13, steps 6 and 7); openraft#323
    """
    edit(log_recovery, "_reconcile_with_snapshot", ("snapshot.index) != snapshot.term", "snapshot.index) is None"))


@mutant("B49", "the log is compacted past the snapshot", needs=("partition", "slow disk"), failed_check="liveness")
def log_cut_beyond_snapshot() -> None:
    """After saving a snapshot, a server compacts its log up to the last applied entry instead of the snapshot's index.

    The entries in between are gone, so a follower that receives the snapshot can't catch up from there.

    Source: Raft section 7; openraft#437, redisraft#43
    """
    compact = snapshots.compact

    def compact_to_applied(raft: Raft, meta: SnapshotMeta, trailing: int) -> None:
        compact(raft, meta, trailing)
        raft.log.compact(raft.applying)

    def saved(self: Compaction, meta: SnapshotMeta, _now: float) -> None:
        self._saving = False
        self._raft.compacted(meta, self.settings.trailing_entries)
        self._disk.compact(min(meta.index, self._raft.log.base_index))

    replace(snapshots, "compact", compact_to_applied)
    replace(Compaction, "saved", saved)


@with_reproducer(newer_snapshot_corrupted)
@mutant("B49", "the log is compacted past the fallback snapshot", needs=("bit rot",), failed_check="convergence")
def log_cut_for_one_snapshot() -> None:
    """A server keeps two snapshots in case one is corrupt, but compacts the log up to the newer one.

    If the newer snapshot is corrupt, the entries that follow the older one are already gone.

    Source: Raft section 7
    """
    replace(Snapshots, "covered", property(lambda self: self._kept[-1][1] if self._kept else 0))


@mutant(
    "B50",
    "an Append for compacted entries is treated as a conflict",
    needs=("hold",),
    failed_check="committed is immutable",
)
def compacted_taken_for_conflict() -> None:
    """A follower treats a delayed Append as a conflict if it starts before the follower's first remaining entry.

    The follower can't compare an entry that it has already compacted, so it replaces its whole log with the few entries
    in the Append.

    Source: Raft section 7; openraft 71a290cd, neo4j#6871, RedisLabs/raft#49
    """
    append_entries, reply = replication._append_entries, replication._append_reply

    def cut(raft: Raft, message: Append) -> AppendReply:
        base, end = raft.log.base_index, message.prev_index + len(message.entries)
        if message.prev_index < base < end:
            raft.log.truncate(base + 1)
            raft.durable.cut(base)
            raft.log.append(message.entries[base - message.prev_index :])
            raft.unwritten_from = base + 1
            return reply(raft, message, ok=True, index=end)
        return append_entries(raft, message)

    replace(replication, "_append_entries", cut)


@with_reproducer(chunks_from_two_leaders)
@mutant("B51", "chunks from two snapshots are mixed", needs=("crash", "hold"), failed_check="equal snapshots")
def chunks_mixed() -> None:
    """A follower checks only a snapshot chunk's offset, not which snapshot it belongs to.

    When the leader changes, the follower appends the end of the new leader's snapshot to the beginning of the old
    leader's, and restores a state that never existed.

    Source: Raft Figure 13; camunda#4346, camunda#10180, RedisLabs/raft#162
    """
    received: dict[str, bytearray] = {}

    def receive(self: Snapshots, chunk: Chunk) -> bool:
        state = received.setdefault(self.path, bytearray())
        state[chunk.offset :] = chunk.data
        if chunk.last:
            self.save(chunk.meta, [bytes(state)])
        return chunk.last

    edit(snapshots, "_accept_chunk", ("(source, 0)", "(source, raft.incoming[1] if raft.incoming else 0)"))
    replace(Snapshots, "receive", receive)


@mutant("B52", "every new snapshot restarts the snapshot transfer", needs=("slow link",), failed_check="liveness")
def transfer_never_finished() -> None:
    """Whenever a leader saves a newer snapshot, it stops sending the old one and starts over with the new one.

    If a transfer takes longer than the interval between snapshots, the follower never receives a complete snapshot.

    Source: Raft section 7; hashicorp/raft#212, camunda#4451
    """
    edit(snapshot_transfer, "send_chunk", ("if chunk is None:", "if chunk is None or transfer.meta != raft.snapshot:"))
    replace(Compaction, "_sending", lambda *_: False)


@mutant("B53", "a lost snapshot chunk is never resent", needs=("partition",), failed_check="liveness")
def chunk_never_sent_again() -> None:
    """After sending a snapshot chunk, a leader waits indefinitely for the response.

    If the chunk was lost, the follower keeps receiving heartbeats but never gets another entry.

    Source: etcd, testdata/snapshot_succeed_via_app_resp.txt and slow_follower_after_compaction.txt
    """
    replace(snapshot_transfer, "_lost_chunk", lambda _: False)


@with_reproducer(power_loss_after_snapshot_install)
@mutant(
    "B38", "a received snapshot is acknowledged before it's synced", needs=("power cut",), failed_check="convergence"
)
def snapshot_without_sync() -> None:
    """A follower renames a received snapshot to its final name without syncing it.

    After a power loss, the file is empty, and the follower never had the log entries that the snapshot replaced.

    Source: Raft section 7; Pillai et al., OSDI 2014
    """
    edit(Writer, "finish", ("self._file.sync()", ""))


@mutant(
    "B62",
    "a snapshot stores a configuration from after its index",
    needs=("membership", "partition"),
    failed_check="snapshots are committed",
)
def later_configuration_saved() -> None:
    """A server takes a snapshot before it has applied every entry, but saves the latest committed configuration in it.

    A server that starts from this snapshot requests votes from members that aren't voters yet.

    Source: Raft section 7 (the latest configuration as of the last included index)
    """
    edit(Compaction, "consider", ("if applied < self._raft.configs[0][0]:", "if False:"))
    edit(Compaction, "begin", ("assert config_index <= applied, (config_index, applied)", ""))


@with_reproducer(no_space_for_a_snapshot)
@mutant(
    "B40", "a server stops when there's no space for a snapshot", needs=("disk failure",), failed_check="no exception"
)
def snapshot_without_space_stops() -> None:
    """A server stops if there's no disk space for a snapshot, even though its log still has space.

    Servers with identical disks take a snapshot at the same entry, so the whole cluster goes down.

    Source: hashicorp/raft (runSnapshots logs the error and continues)
    """
    save = Snapshots.save

    def save_or_stop(self: Snapshots, meta: SnapshotMeta, state: Iterable[bytes]) -> None:
        try:
            save(self, meta, state)
        except OSError as error:
            raise StorageError(f"{error.filename}: {error.strerror}") from None

    replace(Snapshots, "save", save_or_stop)
