"""The node: one complete server without I/O. It connects the Raft core, the state machine and the three ports.

The protocol gets every input at once. Its output is drained and carried out once a turn, so batches grow with the load.
Invariant: messages that depend on a write are sent only when that write is durable, in order.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection
from random import Random
from typing import Final

from raftsim.machine.acl_machine import WithAcl
from raftsim.machine.autopilot_config import WithAutopilot
from raftsim.machine.base import Listener, Machine, leasing
from raftsim.machine.sessions import Sessions
from raftsim.raft.end_of_turn import has_output
from raftsim.raft.log import COMMAND, RESTORE_STEP, Restored, SnapshotMeta
from raftsim.raft.messages import AppendReply, Message, VoteReply
from raftsim.raft.output import ChunkWanted, Committed, ConfigChanged, DiskLost, Output, RoleChanged, RolledBack
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings
from raftsim.server import peer_messages, requests
from raftsim.server.autopilot import Autopilot
from raftsim.server.compaction import Compaction
from raftsim.server.failure_detector import FailureDetector
from raftsim.server.latency_samples import LatencySamples
from raftsim.server.lock_expiry import LockExpiry
from raftsim.server.membership_cleanup import MembershipCleanup
from raftsim.server.node_settings import NodeSettings
from raftsim.server.node_view import NodeView
from raftsim.server.operator_restore import RestoreBuffer
from raftsim.server.peer_links import PeerLinks
from raftsim.server.peer_messages import MemberInfo, PeerInfo, PeerMessage, Ping
from raftsim.server.pending_requests import PendingRequests
from raftsim.server.ports import Clock, Disk, Network, Observer
from raftsim.server.read_requests import AtOnce
from raftsim.server.request_router import RequestRouter
from raftsim.server.requests import OK, REFUSED, Outcome, Relay, RelayReply, Request
from raftsim.server.rolling_upgrades import OldProtocolMachine, UpgradeGate
from raftsim.server.roster import Roster
from raftsim.server.snapshot_restore import SnapshotRestore
from raftsim.server.token_expiry import TokenExpiry
from raftsim.trace.events import APPLY, COMMIT, CONFIG, MEMORY, READ, RESTORE, ROLE, ROLLBACK, SEND, SYNCED, WRITE

KINDS: Final = {RoleChanged: ROLE, ConfigChanged: CONFIG, Committed: COMMIT, DiskLost: MEMORY, RolledBack: ROLLBACK}


class Node:
    """`restored`: the contents of the disk. `rng` draws the election timeouts and the number of the first request.
    `listener` is told of changes of ACL tokens and policies. `view`: what others may read of this node."""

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
        observer: Observer | None = None,
        listener: Listener | None = None,
    ) -> None:
        self.info = info
        self.raft = Raft(info.id, restored, settings, rng, clock.now())
        self.disk = disk
        self.network = network
        self.clock = clock
        self.latencies = LatencySamples(self.raft)
        self.observer = observer
        self.applied_index = 0
        self.apply_to = 0  # committed up to here
        self.apply_batch = node_settings.apply_batch_entries
        self.far_behind = 16_384  # entries: more than default settings leave after a snapshot, or the event stream has
        self.durable_seq = 0
        self.messages_after_sync: deque[tuple[int, list[Message]]] = deque()  # with the write that each list waits for
        self.links = PeerLinks(self.raft, network)
        locks = leasing(machine)
        self.replay = machine.replay if isinstance(machine, Sessions) else None
        governed = WithAutopilot(machine)
        guarded = WithAcl(governed)
        machine = guarded
        if listener is not None:
            guarded.listen(listener)
        if info.peer_protocol < peer_messages.PEER_PROTOCOL:
            machine = OldProtocolMachine(machine, locks, info.peer_protocol)
            self.replay = None  # that machine must check each entry
        self.restore_buffer = RestoreBuffer(machine)
        self.snapshot_restore = SnapshotRestore(machine, disk)
        self.compaction = Compaction(self.raft, machine, self.restore_buffer, disk, node_settings)
        # Random, so that a late reply to a request from before a restart matches no new one.
        jobs = PendingRequests(clock, node_settings, observer, first_number=rng.getrandbits(48))
        seen: dict[str, PeerInfo] = {}
        self.failure_detector = FailureDetector(info, self.raft, Roster(info, seen))
        self.view = NodeView(self)
        at_once: AtOnce = {
            requests.ReadStatus: self._read_status,
            requests.SetCompaction: self.compaction.set_policy,
            requests.RenewLock: self._renew,
            requests.ForceLeave: self._force_leave,
            requests.AnnounceLeave: self.failure_detector.depart,
            requests.ContactServers: self._refuse_contact,
        }
        gate = UpgradeGate(self.raft, machine, locks, self.failure_detector.roster.known)
        self.router = RequestRouter(
            raft=self.raft,
            machine=machine,
            restore_buffer=self.restore_buffer,
            network=network,
            jobs=jobs,
            seen=seen,
            at_once=at_once,
            gate=gate,
            detector=self.failure_detector,
        )
        self.autopilot = Autopilot(
            raft=self.raft,
            machine=governed,
            clock=clock,
            seen=seen,
            settings=node_settings,
            ask=self.router.take,
            observe=self._observe,
        )
        self.lock_expiry = LockExpiry(self.raft, locks, machine, clock, self.router.take)
        self.token_expiry = TokenExpiry(guarded, clock, self.router.take)
        self.membership_cleanup = MembershipCleanup(self.raft, self.failure_detector, self.router.take)

    # inputs

    def start(self) -> None:
        """Tell the network its peers and start the first timer. Call it once, when the ports are ready."""
        self.links.update()
        self.turn()

    def receive(self, message: PeerMessage) -> None:
        """A message from a peer. Raises ProtocolViolation for a message that a correct peer never sends."""
        now = self.clock.now()
        self.failure_detector.heard[message.src] = now
        if isinstance(message, (Relay, RelayReply, MemberInfo, Ping)):
            self._receive_for_server(message)
            return
        self.raft.receive(message, now)
        if type(message) is AppendReply:
            self.latencies.answered(message.src, now)
        elif type(message) is VoteReply:
            self.clock.schedule_turn()  # a refusal may bring the next election forward
        self._turn_if_due()

    def _receive_for_server(self, message: Relay | RelayReply | MemberInfo | Ping) -> None:
        if isinstance(message, MemberInfo):
            self.failure_detector.roster.merge(message.known)
        elif isinstance(message, Relay):
            self.router.take_relay(message)
            self.clock.schedule_turn()
        elif isinstance(message, RelayReply):
            self.router.take_reply(message)
            self.clock.schedule_turn()

    def synced(self, seq: int) -> None:
        """The write `seq` and all before it are durable."""
        self._observe(SYNCED, seq)
        self.durable_seq = seq
        now = self.clock.now()
        self.latencies.syncing_ends(now)
        self.raft.persisted(seq, now)
        while self.messages_after_sync and self.messages_after_sync[0][0] <= seq:
            self._send(self.messages_after_sync.popleft()[1])
        self._turn_if_due()

    def request(self, request: Request, done: Callable[[Outcome], None]) -> None:
        """A request of a client. `done` is called exactly once with the outcome, possibly before this returns."""
        self.router.take(request, done)
        self.clock.schedule_turn()

    def clients_gone(self, waited: Collection[Callable[[Outcome], None]]) -> None:
        """The clients that gave these callbacks to `request` are gone. Their requests may still take effect."""
        self.router.gone(waited)

    def peer_seen(self, info: PeerInfo) -> None:
        """A link with this peer opened."""
        self.failure_detector.link_opened(info, self.clock.now())
        self._turn_if_due()

    def link_lost(self, peer: str) -> None:
        """The link to `peer` broke: messages without a reply may be lost."""
        self.router.link_lost(peer)
        self.clock.schedule_turn()

    def link_refused(self, peer: str) -> None:
        """The link to `peer` broke and a new connection was refused: its process has ended."""
        self.failure_detector.process_died(peer)
        self.raft.unreachable(peer, self.clock.now())
        self.clock.schedule_turn()

    def link_rejected(self, peer: str, reason: str) -> None:
        """This server and `peer` can reach each other, but one of them does not accept the other."""
        self.failure_detector.link_rejected(peer, reason, self.clock.now())

    def snapshot_saved(self, meta: SnapshotMeta | None) -> None:
        """The snapshot of this server's own machine is durable; None: there was no space for it."""
        self.compaction.saved(meta)
        self.clock.schedule_turn()

    def chunk_read(self, wanted: ChunkWanted, data: bytes | None, last: bool) -> None:
        """A part of a snapshot for a follower; None if the snapshot has been deleted."""
        self.raft.chunk(wanted, data, last=last, now=self.clock.now())
        self.clock.schedule_turn()

    def ping(self) -> None:
        """Send pings to the peers. Call it every PING_INTERVAL_S (failure_detector.py)."""
        now = self.clock.now()
        self.failure_detector.ping(self.network, self.links.addresses, now)
        self.membership_cleanup.tick(now)
        self._turn_if_due()

    def stop(self) -> None:
        """End all pending requests, as unknown or refused."""
        self.snapshot_restore.stop()
        self.restore_buffer.forget()
        self.router.stop()

    # the turn

    def _turn_if_due(self) -> None:
        """Ask for a turn if the protocol has output or a request waits for a retry. Most replies and syncs need
        none.
        """
        if has_output(self.raft) or self.router.waiting:
            self.clock.schedule_turn()

    def turn(self) -> None:
        """Drain the protocol, carry out its output, and set the timer."""
        clock = self.clock
        raft = self.raft
        router = self.router
        now = clock.now()
        raft.tick(now)
        if raft.role == LEADER and raft.ready:
            self.autopilot.tick(now)
            self.lock_expiry.tick(now)
            self.token_expiry.tick(now)
        if self.applied_index < self.apply_to and raft.restore is None:
            self._go_on()  # with the rest of the last turn, unless a new snapshot replaces it
        # Read the clock again: an answered client may have sent a new read, and its lease check must come later.
        output = raft.drain(clock.now())
        while True:
            interrupted = output is not None and self._act(output)
            asked = router.end_turn(self.applied_index, now)
            if not (asked or interrupted):
                break  # the protocol got no new work from this turn; new inputs ask for their own turn
            output = raft.drain(clock.now())
            if output is None:
                break
        deadline = raft.deadline
        if router.jobs.next_deadline < deadline:
            deadline = router.jobs.next_deadline
        clock.wake_at(deadline)

    def _act(self, output: Output) -> bool:
        """Carry out the output of the protocol. True: requests were interrupted, and clients may have sent new ones."""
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
                self.messages_after_sync.append((output.sync_seq, output.send_after_sync))
        for wanted in output.chunks:
            self.compaction.read(wanted)
        if output.restore is not None:
            self._begin_to_restore(output.restore)
        if output.apply is not None:
            self.apply_to = output.apply[1]
            if self.snapshot_restore.meta is None:
                self._apply()
        for number, index in output.reads:
            self._observe(READ, (number, index))
            self.router.confirmed(number, index)
        # Last: requests whose entries were just applied are answered before a lost leadership ends the others.
        interrupted = False
        if output.events:
            for event in output.events:
                if isinstance(event, RolledBack):
                    self.router.rolled_back(event)
                elif isinstance(event, RoleChanged):
                    interrupted = True
            if interrupted:
                self.router.role_changed()
            self.links.update()
        return interrupted

    def _go_on(self) -> None:
        """Restore or apply the next slice."""
        if self.snapshot_restore.meta is not None:
            self._restore(self.snapshot_restore.meta)
        else:
            self._apply()

    def _apply(self) -> None:
        hi = min(self.apply_to, self.applied_index + self.apply_batch)
        far_behind = self.apply_to - hi > self.far_behind
        if far_behind:
            self._replay(hi)
        lo = self.applied_index
        for place, entry in enumerate(self.raft.log.slice(lo, hi)):
            index = lo + place + 1
            if entry.kind == RESTORE_STEP and not self.restore_buffer.go_on(index, entry):
                hi = index - 1  # the rest of it in the next turns
                break
            if self.observer is not None:
                self.observer(APPLY, (index, entry))
            self.applied_index = index
            self.compaction.applied_bytes += entry.size
            self.router.applied(index, entry)
        if hi < self.apply_to:
            self.clock.schedule_turn()
        self.compaction.consider(hi, self.clock.now(), far_behind=far_behind)

    def _replay(self, hi: int) -> None:
        """Apply the leading commands up to `hi` in the faster way, if no request can wait for their results."""
        first = self.applied_index + 1
        entries = self.raft.log.slice(self.applied_index, hi)
        commands = [entry.data for entry in entries if entry.kind == COMMAND and isinstance(entry.data, bytes)]
        if self.replay is None or len(commands) < len(entries) or any(index <= hi for index in self.router.proposed):
            return
        count = self.replay(first, commands)
        observer = self.observer
        if observer is not None:
            for applied in enumerate(entries[:count], first):
                observer(APPLY, applied)
        self.applied_index += count
        self.compaction.applied_bytes += sum(map(len, commands[:count]))

    def _begin_to_restore(self, meta: SnapshotMeta) -> None:
        self.apply_to = max(self.apply_to, meta.index)
        self.restore_buffer.forget()
        self.snapshot_restore.begin(meta)
        self._restore(meta)  # so that the file is open before a newer one can take its place

    def _restore(self, meta: SnapshotMeta) -> None:
        self.clock.schedule_turn()
        if self.snapshot_restore.go_on():
            self._observe(RESTORE, meta)
            self.compaction.restored(meta)
            self.applied_index = meta.index

    def _send(self, messages: list[Message]) -> None:
        observer = self.observer
        network = self.network
        for message in messages:
            if observer is not None:
                observer(SEND, message)
            network.send(message)

    def _read_status(self, _: requests.ReadStatus) -> Outcome:
        return Outcome(OK, self.view.status())

    def _force_leave(self, request: requests.ForceLeave) -> Outcome:
        return self.failure_detector.force_leave(request, self.clock.now())

    def _refuse_contact(self, _: requests.ContactServers) -> Outcome:
        return Outcome(REFUSED, reason=requests.INVALID, detail="this server cannot reach others by address")

    def _renew(self, request: requests.RenewLock) -> Outcome:
        return self.lock_expiry.renew(request)

    def _observe(self, kind: str, subject: object) -> None:
        if self.observer is not None:
            self.observer(kind, subject)
