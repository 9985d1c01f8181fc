"""How a server's log must fit its snapshots, when it must take one, and when a leader may give up on sending one."""

from dataclasses import dataclass

from raftsim.raft.log import Log, SnapshotMeta
from raftsim.raft.messages import Install, InstallReply
from raftsim.raft.progress import Progress
from raftsim.server.node import Node
from raftsim.server.storage.errors import StorageError
from raftsim.sim.byte_store import ByteStore
from raftsim.sim.world import World
from raftsim.storm.cached_counts import Sample, find_wrong_count
from raftsim.storm.raft_rules.rule import (
    CACHED_COUNTS,
    COMPACT,
    FINISH_SNAPSHOT,
    STORAGE_RULES,
    STORED_LOG,
    TAKE_SNAPSHOTS,
)
from raftsim.storm.rules import Rules
from raftsim.trace.events import DELIVER, RESTORE, SEND, SNAPSHOT, START, SYNCED, Event


@dataclass(frozen=True)
class _Sending:
    """A snapshot of which a follower has acknowledged a part."""

    index: int
    progress: Progress  # The leader replaces this object if the follower is wiped, or removed and added again.
    match: int


class StorageRules(Rules):
    def __init__(self, world: World) -> None:
        super().__init__(world, STORAGE_RULES)
        self._sending: dict[tuple[int, str], _Sending] = {}  # by term and follower ID
        self._saved: dict[str, int] = {}  # each server's newest durable snapshot
        self._overdue: dict[str, tuple[int, int]] = {}  # a server's attempted and applied indexes while one was due
        self._sample = Sample()
        world.listeners[SYNCED].append(self._on_sync)
        world.listeners[SNAPSHOT].append(self._on_snapshot)
        world.listeners[SEND, Install].append(self._on_send)
        world.listeners[DELIVER, InstallReply].append(self._on_deliver)
        world.listeners[START].append(self._on_start)
        world.listeners[RESTORE].append(self._on_restore)

    def _on_sync(self, event: Event) -> None:
        if self._sample.is_due() and (node := self._world.hosts[event.node].node) is not None:
            if problem := find_wrong_count(node):
                self._report(event.node, CACHED_COUNTS.describe(problem))
            self._check_due_snapshot(event.node, node)

    def _check_due_snapshot(self, server: str, node: Node) -> None:
        """A server only decides when it applies entries, so it may be idle while a snapshot is due."""
        earlier = self._overdue.pop(server, None)
        if self._world.hosts[server].disk.is_saving or not _must_take_snapshot(node):
            return
        attempted, applied = self._overdue[server] = node.compaction.attempted_index, node.applied_index
        if earlier is not None and earlier[0] == attempted and earlier[1] < applied:
            problem = f"has applied index {applied}, but hasn't started the snapshot that was due at"
            self._report(server, TAKE_SNAPSHOTS.describe(f"{problem} {node.compaction.due_index}"))

    def _on_snapshot(self, event: Event) -> None:
        server, saved = event.node, self._saved.get(event.node, 0)
        node = self._world.hosts[server].node
        if node is not None and node.raft.log.base_index > saved:
            problem = f"compacted its log up to index {node.raft.log.base_index} when its durable snapshot ended at"
            self._report(server, COMPACT.describe(f"{problem} {saved}"))
        self._saved[server] = max(saved, event.subject[0].index)

    def _on_start(self, event: Event) -> None:
        self._overdue.pop(event.node, None)
        store, restored = self._world.hosts[event.node].disk.store, event.subject
        self._saved[event.node] = 0 if restored.snapshot is None else restored.snapshot.index
        if not isinstance(store, ByteStore) or restored.snapshot is None:
            return
        newest = restored.snapshot.index
        fallback = max([index for index in store.snapshot_indexes() if index < newest], default=0)
        # A log may start exactly at the newest snapshot, if it never held the entries before that.
        if fallback < restored.base_index < newest:
            problem = f"discarded the entries up to index {restored.base_index}, but needs those after {fallback}"
            self._report(event.node, STORED_LOG.describe(f"{problem} if its snapshot at {newest} becomes corrupt"))

    def _on_restore(self, event: Event) -> None:
        server = event.node
        store = self._world.hosts[server].disk.store
        if not isinstance(store, ByteStore):
            return  # Only this store runs the real recovery code.
        try:
            stored = store.peek()
        except StorageError:
            return  # A fault has corrupted the disk.
        stored_log = Log(stored.entries, stored.base_index, stored.base_term)
        if stored.snapshot is not None and _conflicts(stored_log, stored.snapshot):
            problem = f"would restart with entries that conflict with its snapshot at index {stored.snapshot.index}"
            self._report(server, STORED_LOG.describe(problem))

    def _on_deliver(self, event: Event) -> None:
        reply: InstallReply = event.subject
        if reply.done or reply.offset == 0:
            self._sending.pop((reply.term, reply.src), None)

    def _on_send(self, event: Event) -> None:
        leader, message = event.node, event.subject
        previous = self._sending.pop((message.term, message.dst), None)
        progress = self._raft(leader).progress.get(message.dst)
        if progress is None or progress.transfer is None:
            return
        index = progress.transfer.meta.index
        if progress.transfer.acknowledged:
            self._sending[message.term, message.dst] = _Sending(index, progress, progress.match)
        if previous is None or previous.progress != progress or previous.match != progress.match:
            return
        if previous.index != index and self._world.hosts[leader].disk.store.read(previous.index, 0, 1) is not None:
            follower = self._world.name_of(message.dst)
            problem = f"sends {follower} the snapshot at index {index}, but could have finished the one at"
            self._report(leader, FINISH_SNAPSHOT.describe(f"{problem} {previous.index}"))


def _must_take_snapshot(node: Node) -> bool:
    applied, compaction = node.applied_index, node.compaction
    if applied < max(compaction.due_index, node.raft.configs[0][0]) or compaction.is_postponed:
        return False
    is_restoring = node.snapshot_restore.meta is not None or node.restore_buffer.progress() is not None
    return not is_restoring and applied >= node.apply_to


def _conflicts(log: Log, snapshot: SnapshotMeta) -> bool:
    return log.term_at(snapshot.index) not in (None, snapshot.term)
