"""A complete server without I/O, which connects the Raft core, the state machine, and the three ports.

The protocol receives every input immediately. Its output is drained and executed once per turn, so batches grow with
the load. `Node` has five parts: its constructor, the inputs, the turn, applying entries, and the wiring for requests.

Invariant: messages that depend on a write are sent in order, and only after that write is durable.
"""

from collections import deque
from collections.abc import Callable, Collection
from random import Random
from typing import Final

from raftsim.machine.base import Listener, Machine, snapshot_spacing
from raftsim.machine.boundary import OnError
from raftsim.machine.class_defaults import INITIAL_STATE_SINCE, class_defaults
from raftsim.machine.continuity import RECOVERY_SINCE
from raftsim.raft.end_of_turn import has_output
from raftsim.raft.log import COMMAND, RESTORE_STEP, Restored, SnapshotMeta
from raftsim.raft.messages import Append, AppendReply, InstallReply, Message, TimeoutNow, Vote, VoteReply
from raftsim.raft.output import (
    ChunkRequest,
    Committed,
    ConfigChanged,
    DiskLost,
    Output,
    RoleChanged,
    RolledBack,
    StoredChunk,
)
from raftsim.raft.raft import NewRaft, Raft
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings
from raftsim.server import requests
from raftsim.server.autopilot import Autopilot
from raftsim.server.catch_up import CatchUp
from raftsim.server.commit_probes import CommitProbes
from raftsim.server.compaction import Compaction
from raftsim.server.failure_detector import FailureDetector
from raftsim.server.fresh_indexes import FreshIndexes
from raftsim.server.history import Recovery
from raftsim.server.initial_state import InitialState
from raftsim.server.joining import Standing
from raftsim.server.large_requests import EntryDecoding
from raftsim.server.latency_samples import LatencySamples
from raftsim.server.leader_duties import LeaderDuties
from raftsim.server.machine_layers import MachineLayers
from raftsim.server.member_records import MemberRecords
from raftsim.server.node_settings import NodeSettings
from raftsim.server.node_view import NodeView
from raftsim.server.operator_restore import RestoreBuffer
from raftsim.server.peer_links import PeerLinks
from raftsim.server.peer_messages import CommitProbe, MemberInfo, PeerInfo, PeerMessage, Ping
from raftsim.server.pending_requests import PendingRequests
from raftsim.server.ports import Clock, Disk, Network, Observer
from raftsim.server.reachability import Reachability
from raftsim.server.read_requests import LocalHandlers
from raftsim.server.reconciliation import Reconciliation
from raftsim.server.request_router import RequestRouter
from raftsim.server.requests import REFUSED, Outcome, Relay, RelayReply, Request
from raftsim.server.rolling_upgrades import UpgradeGate
from raftsim.server.roster import Roster
from raftsim.server.snapshot_restore import SnapshotRestore
from raftsim.server.urgent_heartbeats import UrgentHeartbeats
from raftsim.trace.events import APPLY, COMMIT, CONFIG, MEMORY, READ, RESTORE, ROLE, ROLLBACK, SEND, SYNCED, WRITE

KINDS: Final = {RoleChanged: ROLE, ConfigChanged: CONFIG, Committed: COMMIT, DiskLost: MEMORY, RolledBack: ROLLBACK}
# The backlog at which a server is considered far behind. It exceeds both the log that the default settings keep after a
# snapshot and the capacity of the event stream.
FAR_BEHIND_ENTRIES: Final = 16_384


class Node:
    """A Raft server that is driven by calls from its ports.

    `restored` is the state loaded from disk. `rng` generates the election timeouts and the first request number.
    `listener` is notified of changes to ACL tokens and policies. `view` gives other code read-only access to the node.
    `history_id` identifies the cluster's history, and goes into the IDs of the sessions that this server registers.
    `recovery` is the forced recovery that started that history, if this server took part in it.
    `on_machine_error` and `copies_results` configure the `Boundary` around a custom state machine.
    """

    def __init__(
        self,
        info: PeerInfo,
        restored: Restored,
        machine: Machine,
        *,
        disk: Disk,
        network: Network,
        clock: Clock,
        rng: Random,
        settings: Settings,
        node_settings: NodeSettings,
        history_id: str,
        recovery: Recovery | None = None,
        observer: Observer | None = None,
        listener: Listener | None = None,
        on_machine_error: OnError | None = None,
        copies_results: bool = False,
        new_raft: NewRaft | None = None,
    ) -> None:
        self.info = info
        self.disk = disk
        self.network = network
        self.clock = clock
        self.observer = observer

        # The protocol
        raft = self.raft = (new_raft or Raft)(info.id, restored, settings, rng, clock.now())
        self.durable_seq = 0
        # Each list comes with the sequence number of the write that it's waiting for, and when the wait began.
        self.messages_after_sync: deque[tuple[int, float, list[Message]]] = deque()
        self.links = PeerLinks(raft, network)
        self.urgent_heartbeats = UrgentHeartbeats(raft, network)
        self.latencies = LatencySamples(raft)

        # The state machine
        self.layers = MachineLayers(machine, listener, on_machine_error, copies_results=copies_results)
        self.continuity = self.layers.continuity
        self.applied_index = 0
        self.apply_to = 0  # the highest index known to be committed
        self.apply_batch = node_settings.apply_batch_entries
        self.far_behind = FAR_BEHIND_ENTRIES
        first_number = rng.getrandbits(48)
        self.catch_up = CatchUp(raft, restored.commit, network, relay_id=first_number)
        self.restore_buffer = RestoreBuffer(self.continuity)
        decode_ahead = self.layers.decode_ahead
        self.entry_decoding = None if decode_ahead is None else EntryDecoding(decode_ahead)
        self.snapshot_restore = SnapshotRestore(self.continuity, disk)
        self.compaction = Compaction(
            raft, self.continuity, self.restore_buffer, disk, node_settings, snapshot_spacing(machine)
        )

        # The members
        detector = self.failure_detector = FailureDetector(info, raft, Roster(info))
        self.gate = UpgradeGate(raft, detector.roster.known)
        self.fresh_indexes = FreshIndexes(raft, self.continuity, clock, detector.roster.known, recovery)
        is_class = class_defaults(machine) is not None
        self.initial_state = (
            InitialState(raft, machine, self.continuity, self.gate, self.compaction, clock) if is_class else None
        )
        self.standing = Standing(raft, clock, node_settings.dead_after_s)
        self.reachability = Reachability(info, raft, network, detector, self.standing)
        self.commit_probes = CommitProbes(info, raft, detector.roster, network, disk)
        config = self.layers.autopilot
        self.records = MemberRecords(raft, config, clock, detector, self.reachability, node_settings.dead_after_s)

        # Requests from clients, and from this server as the leader
        self.router = self._new_router(node_settings, first_number, history_id)
        submit = self.router.submit_decision
        self.autopilot = Autopilot(raft, config, clock, self.records, node_settings, submit, self._observe)
        reconciliation = Reconciliation(raft, detector, self.reachability, node_settings.reconcile_interval_s, submit)
        self.duties = LeaderDuties(
            raft, self.layers, self.autopilot, reconciliation, self.restore_buffer, clock, node_settings, submit
        )
        self.view = NodeView(self)

    # Inputs

    def start(self) -> None:
        """Register the peers with the network and start the first timer. Call this once, when the ports are ready."""
        self.links.update()
        self.turn()

    def receive(self, message: PeerMessage) -> None:
        """Handle a message from a peer. Raises ProtocolViolation if a correct peer would never send it."""
        now = self.clock.now()
        self.failure_detector.heard[message.src] = now
        if isinstance(message, (Relay, RelayReply, MemberInfo, Ping, CommitProbe)):
            self._receive_for_server(message)
            return
        self.raft.receive(message, now)
        if type(message) is AppendReply:
            self.latencies.record_reply(message.src, now)
        elif type(message) is VoteReply:
            self.clock.schedule_turn()  # a rejected vote may move the next election earlier
        elif self.catch_up.target is None and type(message) is Append:
            self.catch_up.on_append(message, now)
        elif type(message) is TimeoutNow:
            self.router.handed_over(message.term)
        elif type(message) is Vote and message.force:
            self.router.handed_over(message.term - 1)
        self._turn_if_due()

    def _receive_for_server(self, message: Relay | RelayReply | MemberInfo | Ping | CommitProbe) -> None:
        if isinstance(message, MemberInfo):
            self.failure_detector.roster.merge(message.known)
        elif isinstance(message, Relay):
            self.router.receive_relay(message)
            self.clock.schedule_turn()
        elif isinstance(message, RelayReply):
            if message.id == self.catch_up.relay_id:
                self.catch_up.on_reply(message)
            else:
                self.router.receive_reply(message)
            self.clock.schedule_turn()
        elif isinstance(message, CommitProbe):
            self.commit_probes.receive(message, self.clock.now())
        elif message.probe is not None:
            self.reachability.receive(message.src, message.probe, self.clock.now())
            self._turn_if_due()
        else:
            self.reachability.links.ping_received(message, self.clock.now())

    def synced(self, seq: int) -> None:
        """Record that write `seq` and all earlier writes are durable."""
        self._observe(SYNCED, seq)
        self.durable_seq = seq
        now = self.clock.now()
        self.latencies.record_sync(now)
        committed = self.raft.applying
        self.raft.persisted(seq, now)
        if self.apply_to < committed:
            self.apply_to = max(self.apply_to, self.catch_up.apply_limit(committed))
            self.clock.schedule_turn()
        while self.messages_after_sync and self.messages_after_sync[0][0] <= seq:
            _, since, messages = self.messages_after_sync.popleft()
            _report_sync_time(messages, now - since, self.raft.settings)
            self._send(messages)
        self._turn_if_due()

    def request(self, request: Request, done: Callable[[Outcome], None]) -> None:
        """Handle a client request. `done` is called exactly once with the outcome, possibly before this returns."""
        self.router.submit(request, done)
        self.clock.schedule_turn()

    def clients_gone(self, callbacks: Collection[Callable[[Outcome], None]]) -> None:
        """Record that the clients that passed these callbacks to `request` have disconnected.

        Their requests may still take effect.
        """
        self.router.clients_gone(callbacks)

    def version_conflict(self, info: PeerInfo) -> str:
        """Return why an empty server is too old to join, or "" if it could read this cluster's data."""
        needed = RECOVERY_SINCE if self.continuity.recoveries else 0
        if self.initial_state is not None and self.initial_state.may_be_stored():
            needed = INITIAL_STATE_SINCE
        if info.peer_protocol >= needed:
            return ""
        return f"this cluster's data needs peer protocol {needed}, so upgrade the joining server to {self.info.build}"

    def request_snapshot(self, done: Callable[[Outcome], None]) -> None:
        """Take a snapshot of every applied entry, and call `done` with its index once it's durable."""
        self.compaction.request(self.applied_index, done)
        self.clock.schedule_turn()

    def peer_seen(self, info: PeerInfo) -> None:
        """Record that a link to this peer has opened."""
        self.failure_detector.link_opened(info, self.clock.now())
        self._turn_if_due()

    def link_lost(self, peer: str) -> None:
        """Record that the link to `peer` broke, so unacknowledged messages may have been lost."""
        self.router.link_lost(peer)
        self.clock.schedule_turn()

    def link_refused(self, peer: str) -> None:
        """Record that the link to `peer` broke and reconnecting was refused, which means its process has exited."""
        self.failure_detector.process_died(peer, self.clock.now())
        self.raft.unreachable(peer, self.clock.now())
        self.clock.schedule_turn()

    def link_rejected(self, peer: str, reason: str) -> None:
        """Record that this server and `peer` can reach each other, but one of them rejected the connection."""
        self.failure_detector.link_rejected(peer, reason, self.clock.now())

    def snapshot_saved(self, meta: SnapshotMeta | None) -> None:
        """Record that this server's own snapshot is durable. `meta` is None if there was no space for it."""
        self.compaction.saved(meta, self.clock.now())
        self.clock.schedule_turn()

    def chunk_read(self, request: ChunkRequest, chunk: StoredChunk | None) -> None:
        """Pass on a snapshot chunk that was read for a follower. `chunk` is None if the snapshot has been deleted."""
        self.raft.chunk(request, chunk, self.clock.now())
        self.clock.schedule_turn()

    def disk_probed(self, error: str) -> None:
        """Record the result of `Disk.probe`."""
        self.commit_probes.disk_probed(error, self.clock.now())

    def ping(self) -> None:
        """Ping the peers. Call this every PING_INTERVAL_S (see failure_detector.py)."""
        now = self.clock.now()
        self.failure_detector.ping(self.network, self.links.addresses, now)
        self.autopilot.check_early(now)
        self._turn_if_due()

    def stop(self) -> None:
        """Finish all pending requests with an `unknown` or `refused` outcome."""
        # No turn will report the last inputs' events, but the final responses show their term and commit index.
        unreported, self.raft.events = self.raft.events, []
        for event in unreported:
            self._observe(KINDS[type(event)], event)
        self.snapshot_restore.stop()
        self.restore_buffer.forget()
        self.compaction.stop()
        self.router.stop()

    # Turns

    def _turn_if_due(self) -> None:
        """Schedule a turn if the protocol has output or a request is waiting to be retried.

        Most replies and syncs don't need a turn.
        """
        if has_output(self.raft) or self.router.has_retries:
            self.clock.schedule_turn()

    def turn(self) -> None:
        """Drain the protocol's output, execute it, and set the timer."""
        clock = self.clock
        raft = self.raft
        router = self.router
        now = clock.now()
        raft.tick(now)
        if raft.role == LEADER:
            self.urgent_heartbeats.tick(now)
            self.reachability.tick(now)
        if raft.role == LEADER and raft.ready:
            self.duties.tick(now)
        if self.initial_state is not None:
            self.initial_state.tick(self.applied_index)
        if self.applied_index < self.apply_to and raft.restore is None:
            self._advance()  # continue the last turn's work, unless a new snapshot supersedes it
        router.decode_next()
        # Read the clock again. A client that just got a response may have sent a new read, and the lease check for that
        # read must use a later time.
        output = raft.drain(clock.now())
        while True:
            interrupted = output is not None and self._execute(output)
            if not self.catch_up.is_complete:
                self.catch_up.on_applied(self.applied_index)
            has_new_work = router.end_turn(self.applied_index, now)
            if not (has_new_work or interrupted):
                break  # This turn gave the protocol no new work, and new inputs schedule their own turn.
            output = raft.drain(clock.now())
            if output is None:
                break
        if self.compaction.is_postponed and self.applied_index == raft.commit:
            self.compaction.consider(self.applied_index, now, far_behind=False)
        deadline = raft.deadline
        if router.jobs.next_deadline < deadline:
            deadline = router.jobs.next_deadline
        clock.wake_at(deadline)

    def _execute(self, output: Output) -> bool:
        """Execute the protocol's output.

        Return whether requests were interrupted, in which case clients may have sent new ones.
        """
        observer = self.observer
        if observer is not None:
            for event in output.events:
                observer(KINDS[type(event)], event)
        if output.write is not None:
            if observer is not None:
                observer(WRITE, output.write)
            self.disk.submit(output.write)
        if output.send:
            self._send(output.send)
        if output.send_after_sync:
            if output.sync_seq <= self.durable_seq:
                self._send(output.send_after_sync)
            else:
                self.messages_after_sync.append((output.sync_seq, self.clock.now(), output.send_after_sync))
        for chunk_request in output.chunks:
            self.compaction.read(chunk_request)
        if output.restore is not None:
            self._start_restore(output.restore)
        if output.apply is not None:
            self.apply_to = max(self.apply_to, self.catch_up.apply_limit(output.apply[1]))
            if self.snapshot_restore.meta is None:
                self._apply()
        for number, index in output.reads:
            self._observe(READ, (number, index))
            self.router.confirmed(number, index)
        # Do this last, so that requests whose entries were just applied get their responses before a loss of leadership
        # ends the remaining requests.
        interrupted = False
        if output.events:
            for event in output.events:
                if isinstance(event, RolledBack):
                    self.router.rolled_back(event)
                elif isinstance(event, RoleChanged):
                    interrupted = True
            if interrupted:
                if self.raft.role == LEADER:
                    self.catch_up.leader_found(self.raft.commit)
                self.router.role_changed(next((sent.dst for sent in output.send if type(sent) is TimeoutNow), None))
            self.links.update()
        return interrupted

    def _send(self, messages: list[Message]) -> None:
        observer = self.observer
        network = self.network
        for message in messages:
            if observer is not None:
                observer(SEND, message)
            network.send(message)

    def _observe(self, kind: str, subject: object) -> None:
        if self.observer is not None:
            self.observer(kind, subject)

    # Applying entries and snapshots

    def _advance(self) -> None:
        """Restore or apply the next slice."""
        if self.snapshot_restore.meta is not None:
            self._restore(self.snapshot_restore.meta)
        else:
            self._apply()

    def _apply(self) -> None:
        if not (self.layers.is_standard or self.layers.prepare_to_apply()):
            self.clock.schedule_turn()
            return
        hi = min(self.apply_to, self.applied_index + self.apply_batch)
        far_behind = self.apply_to - hi > self.far_behind
        if far_behind:
            self._replay(hi)
        lo = self.applied_index
        for offset, entry in enumerate(self.raft.log.slice(lo, hi)):
            index = lo + offset + 1
            if entry.kind == RESTORE_STEP and not self.restore_buffer.advance(index, entry):
                hi = index - 1  # the step continues in later turns
                break
            if not self.fresh_indexes.advance(index, entry) or (
                self.entry_decoding is not None and not self.entry_decoding.advance(index, entry)
            ):
                hi = index - 1
                break
            if self.observer is not None:
                self.observer(APPLY, (index, entry))
            self.applied_index = index
            self.compaction.applied_bytes += entry.size
            self.router.applied(index, entry)
        if hi < self.apply_to or (self.initial_state is not None and self.initial_state.has_work()):
            self.clock.schedule_turn()
        self.compaction.consider(hi, self.clock.now(), far_behind=far_behind)

    def _replay(self, hi: int) -> None:
        """Apply the leading commands up to `hi` on the fast path, provided that no request needs their results."""
        first = self.applied_index + 1
        entries = self.raft.log.slice(self.applied_index, hi)
        commands = [entry.data for entry in entries if entry.kind == COMMAND and isinstance(entry.data, bytes)]
        replay = self.layers.replay
        if replay is None or len(commands) < len(entries) or any(index <= hi for index in self.router.proposed):
            return
        count = replay(first + self.continuity.offset, commands)
        observer = self.observer
        if observer is not None:
            for applied in enumerate(entries[:count], first):
                observer(APPLY, applied)
        self.applied_index += count
        self.compaction.applied_bytes += sum(map(len, commands[:count]))

    def _start_restore(self, meta: SnapshotMeta) -> None:
        self.apply_to = max(self.apply_to, meta.index)
        self.restore_buffer.forget()
        self.fresh_indexes.forget()
        if self.entry_decoding is not None:
            self.entry_decoding.forget()
        self.snapshot_restore.begin(meta)
        self._restore(meta)  # opens the file now, before a newer snapshot can replace it

    def _restore(self, meta: SnapshotMeta) -> None:
        self.clock.schedule_turn()
        if self.snapshot_restore.advance():
            self._observe(RESTORE, meta)
            self.compaction.restored(meta)
            if self.initial_state is not None:
                self.compaction.forget_start(meta)
            self.applied_index = meta.index

    # Wiring up requests

    def _new_router(self, settings: NodeSettings, first_number: int, history_id: str) -> RequestRouter:
        detector = self.failure_detector
        local_handlers: LocalHandlers = {
            requests.ReadStatus: self._read_status,
            requests.SetCompaction: self.compaction.set_policy,
            requests.RenewLock: self._renew,
            requests.ForceLeave: self._force_leave,
            requests.AnnounceLeave: detector.announce_leave,
            requests.ContactServers: self._refuse_contact,
        }
        return RequestRouter(
            raft=self.raft,
            machine=self.continuity,
            boundary=self.layers.boundary,
            restore_buffer=self.restore_buffer,
            network=self.network,
            jobs=PendingRequests(self.clock, settings, self.observer, first_number=first_number),
            records=self.records,
            reachability=self.reachability,
            local_handlers=local_handlers,
            detector=detector,
            catch_up=self.catch_up,
            history_id=history_id,
            fresh_indexes=self.fresh_indexes,
            initial_state=self.initial_state,
            decode_ahead=self.layers.decode_ahead,
        )

    def _read_status(self, request: requests.ReadStatus) -> Outcome:
        status = self.view.status()
        if request.probe:
            self.commit_probes.ask(self.clock.now())
        return request.ok(status)

    def _force_leave(self, request: requests.ForceLeave) -> Outcome:
        return self.failure_detector.force_leave(request, self.clock.now())

    def _refuse_contact(self, _: requests.ContactServers) -> Outcome:
        return Outcome(REFUSED, reason=requests.INVALID, detail="this server can't contact other servers by address")

    def _renew(self, request: requests.RenewLock) -> Outcome:
        return self.duties.lock_expiry.renew(request)


def _report_sync_time(messages: list[Message], sync_s: float, settings: Settings) -> None:
    """Record in each reply how long it waited for the disk, if the leader could take that for a queue."""
    if sync_s > settings.heartbeat_interval_s / 4:
        for message in messages:
            if isinstance(message, (AppendReply, InstallReply)):
                message.sync_ms = round(1000 * sync_s)
