"""A simulated machine that runs the user's implementation. `sim/host.py` is the equivalent for raftsim's own server.

A call's outputs take effect in order after the call returns. On a slow disk, each save takes time, and inputs are
queued until it finishes. A server can crash between two outputs of the same call. In that case, the remaining outputs
are discarded, and the server restarts from its last saved state.

Messages are datagrams, so there are no connections to break.
"""

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from hashlib import blake2b
from math import inf
from typing import Any, Final, NamedTuple

from raftsim.grader.loading import contract, implementation
from raftsim.grader.loading.call_limit import CallTooLong
from raftsim.grader.loading.client_commands import KeyValueStore, command_id
from raftsim.grader.loading.contract import Node, Output, Raft
from raftsim.grader.loading.message_forms import MessageForms, Sent
from raftsim.grader.loading.state_facts import COMMIT, ROLE, Facts
from raftsim.grader.simulating.cluster import UserCluster
from raftsim.grader.simulating.draws import ServerRandom
from raftsim.grader.simulating.state_events import StateEvents
from raftsim.raft.messages import Append
from raftsim.raft.roles import LEADER
from raftsim.server.faults.link_model import CUT, DOWN
from raftsim.server.peer_messages import PeerInfo
from raftsim.server.requests import LINK_LOST, NOT_LEADER, OK, REFUSED, UNKNOWN, UNREACHABLE, Outcome
from raftsim.sim.server_clock import SimClock
from raftsim.sim.simulation import PendingOutcome, notify
from raftsim.trace import events
from raftsim.trace.event_json import compact
from raftsim.trace.events import Event

TIMED_OUT_CALL_COST: Final = 100_000  # the cost of a timed-out call, as an equivalent number of normal calls


class _Request(NamedTuple):
    """A client request that's waiting to be applied. `term` is 0 unless the server received it as the leader."""

    number: int
    pending: PendingOutcome
    term: int


class _Snapshot(NamedTuple):
    """The state machine's contents as of the entry at `last_index`."""

    last_index: int
    state: object


class UserHost:
    """The host for one of the user's servers. `node` is None while the server is down."""

    def __init__(self, info: PeerInfo, name: str, cluster: UserCluster) -> None:
        self.info = info
        self.name = name
        self.id = info.id
        self.incarnation = 0
        self.paused = False
        self.node: Raft | None = None
        self.clock = SimClock(cluster.timeline, self.turn)
        self.saved: bytes | None = None
        self.first_timer_s = 0.0  # duration of the timer that the server set on its first start
        self._cluster = cluster
        self._timeline = cluster.timeline
        self._network = cluster.network
        self._listeners = cluster.listeners
        self.random = ServerRandom(f"{cluster.seed}/node/{name}")
        self._api: Node
        self._state = StateEvents(self.id, cluster, self.emit)
        self._forms = MessageForms(cluster.commands.entry, cluster.user.numbering, cluster.user.facts)
        self._deadline = inf
        # Inputs queued while the server is paused or saving.
        self._waiting: list[tuple[Callable[..., None], tuple[Any, ...]]] = []
        self._clients: dict[int, _Request] = {}  # keyed by command ID
        self._requests = 0
        self.rejected_last_command = False
        self.messages_sent = 0
        self._store = KeyValueStore()
        self.applied = 0  # the last index that this incarnation applied
        self.applied_term = 0  # the term of the last applied entry whose term is known
        self._snapshot = 0  # index of the last snapshot
        self._unwritten: _Snapshot | None = None  # the snapshot that's being written
        # The fraction of outputs that take effect before a crash during the next call that saves state.
        self._crash_after: float | None = None
        self._save_s = 0.0  # how long the disk takes to save a state
        self._stall_s = 0.0  # the longest that one thread may be held up
        self._write_s = 0.0  # how long a write blocks the thread that makes it
        self._fails_writes = False
        self._pauses_apply = False
        self._saving: Iterator[None] | None = None  # the remainder of a call that's waiting for the disk
        self._received: Sent | None = None  # the message being handled
        self.place = ""  # the location in the user's code that caused the event being emitted

    def emit(self, kind: str, subject: object) -> None:
        """Notify the listeners of an event on this server."""
        notify(self._listeners[kind], self._timeline.now, self.name, kind, subject)

    # Lifecycle

    def start(self) -> None:
        assert self.node is None, self.name
        self.incarnation += 1
        self.applied = self.applied_term = self._snapshot = 0
        self._store = KeyValueStore()
        self._state.start()
        peers = tuple(id for id in (*self._cluster.members.voters, *self._cluster.spares) if id != self.id)
        self._api = Node(self.id, peers, self.random, self._cluster.user.numbering.apply)
        self._api.observe(self._note, self._cluster.places.current_location)
        saved = None if self.saved is None else contract.unpacked(self.saved)
        self._call(contract.START, self._make, self._api, saved)
        if self.incarnation == 1 and self._deadline < inf:
            self.first_timer_s = self._deadline - self.clock.now()

    def _make(self, node: Node, saved: Any) -> None:
        self.node = self._cluster.user.make(node, saved)

    def crash(self) -> None:
        """Stop immediately, losing any unsaved state."""
        self.node = None
        self.paused = False
        self.clock.cancel()
        self._deadline = inf
        self._crash_after = None
        self._saving = None
        self._unwritten = None
        self._waiting.clear()
        self.emit(events.CRASH, self._state.durable_seq)
        clients, self._clients = self._clients, {}
        for request in clients.values():
            request.pending.answer(Outcome(UNKNOWN, reason=LINK_LOST))

    def stop(self) -> None:
        self.crash()  # the contract has no graceful shutdown

    def crash_in_call(self, fraction: float | None) -> None:
        """Crash during the next call that saves state, once this fraction of its outputs has taken effect.

        Pass None to cancel the crash.
        """
        self._crash_after = fraction

    def slow_disk(self, save_s: float) -> None:
        """Make every save take `save_s` seconds from now on, even after a restart."""
        if save_s != self._save_s:
            self._save_s = save_s
            self._report_fault("slow disk", self.name, repr(save_s))

    def stall_threads(self, stall_s: float) -> None:
        """Let the server hold up any of its threads for at most `stall_s` seconds from now on, even after a restart."""
        if stall_s != self._stall_s:
            self._stall_s = stall_s
            self._report_fault("thread stalls", self.name, repr(stall_s))

    def slow_writes(self, write_s: float) -> None:
        """Make every write block its own thread for `write_s` seconds from now on, even after a restart."""
        if write_s != self._write_s:
            self._write_s = write_s
            self._report_fault("slow writes", self.name, repr(write_s))

    def fail_writes(self, *, is_on: bool) -> None:
        """Start or stop failing the server's writes. This outlasts a restart."""
        if is_on != self._fails_writes:
            self._fails_writes = is_on
            self._report_fault("failed writes", self.name, str(int(is_on)))

    def pause_apply(self, *, is_on: bool) -> None:
        """Pause or resume the server's state machine. This outlasts a restart."""
        if is_on != self._pauses_apply:
            self._pauses_apply = is_on
            self._report_fault("paused apply", self.name, str(int(is_on)))

    def stacks(self) -> str:
        """Return the stacks of the server's stuck threads, or "" if it has none or can't report them."""
        if self.node is None or contract.STACKS not in self._cluster.user.facts:
            return ""
        limit = self._cluster.limit
        try:
            with limit:
                limit.begin()
                return str(getattr(self.node, contract.STACKS)() or "")
        except Exception, SystemExit, CallTooLong:  # noqa: BLE001 - it must not hide the failure that ended the run
            return ""
        finally:
            limit.end()

    def time_out_in_isolation(self) -> list[Sent]:
        """Fire the timer after the run has ended, and return the server's messages instead of sending them."""
        assert self.node is not None
        self._received = None
        self._api.stall_s = 0.0
        self.node.timeout()
        return [output.facts for output in self._api.take_outputs() if output.kind == contract.SEND]

    def reseed(self, seed: str) -> None:
        self.random.seed(f"{seed}/node/{self.name}")

    def is_paused(self) -> bool:
        return self.paused

    def queued_inputs(self) -> int:
        return len(self._waiting)

    def pause(self) -> None:
        self.paused = True
        self.emit(events.PAUSE, None)

    def resume(self) -> None:
        """Resume the server and deliver all of its queued inputs."""
        self.paused = False
        self.emit(events.RESUME, None)
        self._drain_queue()

    def _drain_queue(self) -> None:
        queued, self._waiting = self._waiting, []
        for handler, args in queued:
            self._input(handler, *args)

    @property
    def leader_term(self) -> int | None:
        """The server's term if it considers itself the leader, or None otherwise."""
        return self._state.term if self.node is not None and self._state.role == LEADER else None

    # Inputs

    def deliver(self, message: Any) -> None:
        network = self._network
        if (network.holds or network.clogs) and network.delay_if_blocked(self, message):
            return
        if (message.src, self.id) in network.cuts:
            network.drop(self, message, CUT)
        else:
            self.deliver_held(message)

    def deliver_held(self, message: Any) -> None:
        if self.node is None:
            self._network.drop(self, message, DOWN)
        else:
            self._input(self._receive, message)

    def _receive(self, message: Sent) -> None:
        assert self.node is not None
        self.emit(events.DELIVER, message)
        self._network.delivered += 1
        content = contract.unpacked(self._cluster.payloads[id(message)][1])
        self._received = message
        self._call(contract.RECEIVE, self.node.receive, message.src, content)
        self._received = None

    def turn(self) -> None:
        """Fire the timer, unless a later call has reset it."""
        self._input(self._timeout)

    def _timeout(self) -> None:
        if self.node is not None and self._deadline <= self.clock.now():
            self._deadline = inf
            self._call(contract.TIMEOUT, self.node.timeout)

    def request(self, pending: PendingOutcome) -> None:
        """Handle a client request."""
        if self.node is None:
            pending.answer(Outcome(REFUSED, reason=UNREACHABLE, detail=self.info.address))
        else:
            self._input(self._request, pending)

    def _request(self, pending: PendingOutcome) -> None:
        assert self.node is not None
        request: Any = pending.request
        command = self._cluster.commands.new(request)
        self._requests += 1
        number = self._requests
        self._clients[command["id"]] = _Request(number, pending, self.leader_term or 0)
        self._cluster.unanswered += 1
        self.emit(events.REQUEST, (number, request))
        self.rejected_last_command = self._call(contract.REQUEST, self.node.request, command) is False
        if not self.rejected_last_command:
            self._cluster.last_acceptor = self.name
        elif self._clients.pop(command["id"], None) is not None:
            self._respond(number, pending, Outcome(REFUSED, reason=NOT_LEADER))

    def client_disconnected(self, pending: PendingOutcome) -> None:
        """Do nothing. The response will simply be discarded."""

    def run_external(self, act: Callable[[], None]) -> None:
        self._input(act)

    def _input(self, handler: Callable[..., None], *args: Any) -> None:
        if self.paused or self._saving is not None:
            self._waiting.append((handler, args))
        elif self.node is not None:
            handler(*args)

    # Connection events, which are ignored because these servers have no connections

    def deliver_to_incarnation(self, addressed: tuple[Any, int]) -> None: ...
    def met(self, news: tuple[PeerInfo, int]) -> None: ...
    def lost(self, news: tuple[str, int]) -> None: ...
    def refused(self, news: tuple[str, int]) -> None: ...

    # Outputs

    def _call(self, name: str, method: Callable[..., object], *args: Any) -> object:
        """Call the implementation and process its outputs. An exception crashes the server."""
        cluster = self._cluster
        api = self._api
        cluster.count_call(self.name, self._state.last_index)
        api.now = self.clock.now()
        api.stall_s = self._stall_s or cluster.stall_s
        api.write_s = self._write_s
        api.fail_writes = self._fails_writes
        api.pause_apply = self._pauses_apply
        cluster.running_server = self.name
        cluster.places.begin_call(self.name, name, args)
        try:
            cluster.limit.begin()
            result = method(*args)
            cluster.limit.end()
        except (Exception, SystemExit, CallTooLong) as error:  # noqa: BLE001 - it is a finding
            cluster.limit.end()
            if isinstance(error, CallTooLong):
                cluster.calls += TIMED_OUT_CALL_COST
            cluster.tracebacks.append(implementation.user_traceback(error, cluster.user.file))
            self.emit(
                events.ERROR, implementation.describe_error(error, "__init__" if name == contract.START else name)
            )
            self.crash()
            return None
        outputs = api.take_outputs()
        cluster.places.end_call(outputs)
        self._continue_call(self._process_steps(outputs, cluster.user.reader.read(self.node)))
        return result

    def _process_steps(self, outputs: list[Output], final_facts: Facts) -> Iterator[None]:
        """Process the outputs before each checkpoint with the facts at that checkpoint, and then the rest."""
        start = 0
        for end, output in enumerate(outputs):
            if output.kind == contract.CHECKPOINT and output.facts is not None:
                yield from self._process_outputs(outputs[start:end], output.facts)
                if self.node is None:
                    return
                start = end + 1
        yield from self._process_outputs(outputs[start:], final_facts)

    def _continue_call(self, call: Iterator[None]) -> None:
        """Process a call's remaining outputs, stopping if one has to wait for the disk."""
        for _ in call:
            self._saving = call
            self._timeline.at(self._timeline.now + self._save_s, self._on_saved, call)
            return
        snapshot_interval = self._cluster.snapshot_interval(self.name)
        if self.node is not None and self._unwritten is None and 0 < snapshot_interval <= self.applied - self._snapshot:
            self._take_snapshot()

    def _on_saved(self, call: Iterator[None]) -> None:
        """Continue a call after its save completes, unless the server has crashed in the meantime."""
        if self._saving is call:
            self._saving = None
            self._continue_call(call)
            if not self.paused:
                self._drain_queue()

    def _take_snapshot(self) -> None:
        self._snapshot = self.applied
        snapshot = self._unwritten = _Snapshot(self.applied, self._store.state())
        if self._cluster.snapshot_s:
            written_at = self._timeline.now + self._cluster.snapshot_s
            self._timeline.at(written_at, partial(self._input, self._hand_over), snapshot)
        else:
            self._hand_over(snapshot)

    def _hand_over(self, snapshot: _Snapshot) -> None:
        """Pass a written snapshot to the server, unless it has since crashed or restored another snapshot."""
        if snapshot is not self._unwritten:
            return
        self._unwritten = None
        index, state = snapshot
        method = getattr(self.node, contract.SNAPSHOT)
        self._call(contract.SNAPSHOT, method, index - self._cluster.user.numbering.apply, state)
        if self.node is not None:
            self._state.has_snapshot(index, _digest(state))

    def _process_outputs(self, outputs: list[Output], facts: Facts) -> Iterator[None]:
        """Process a call's outputs in order. If the server crashes partway through, the rest are discarded.

        `facts` are those at the end of the call. On a slow disk, this yields before each save.
        """
        cluster = self._cluster
        state = self._state
        if facts.role != LEADER:
            self._report_role(facts)
        saves = [output for output in outputs if output.kind == contract.SAVE]
        if not cluster.persists:
            self.place = saves[-1].place if saves else cluster.places.last_change(self.node, state.unsaved(facts))
            state.saved(facts)
        crash_at = int(self._crash_after * len(outputs)) if self._crash_after is not None and saves else None
        pending = [output for output in outputs if output.kind in (contract.SAVE, contract.RESTORE)]
        for position, output in enumerate(outputs):
            if position == crash_at and self._crash_after is not None:  # the fault can end during a slow save
                self._report_fault("crash in call", self.name, str(position), str(len(outputs)))
                self.crash()
                return
            if pending and output is pending[0]:
                del pending[0]
            if output.kind == contract.SET_TIMER:
                self._deadline = self.clock.now() + output.value
                self.clock.wake_at(self._deadline)
            elif output.kind == contract.SAVE:
                if self._save_s:
                    yield
                self.place = output.place
                self.saved = output.value
                if cluster.persists:
                    state.saved(facts if output.facts is None else output.facts)
                    if output.facts is not None:
                        self._report_saved_commit(output.facts, facts)
            else:
                self._report_before(output, facts, pending)
                self.place = output.place
                _OUTPUT_HANDLERS[output.kind](self, output)
        self._report_progress(facts)

    def _report_before(self, output: Output, facts: Facts, pending: list[Output]) -> None:
        """Report the state that a message, applied entry, or restored snapshot depends on.

        `facts` were read at the end of the call, and several threads may have run since `output`. While saves or
        restores are still `pending`, a follower's commit index is only reported as far as `output` reveals it. The same
        goes for a leader that has sent entries without saving them.
        """
        state = self._state
        if output.kind == contract.RESTORE:
            state.received(output.target)
        next_save = next((later for later in pending if later.kind == contract.SAVE), None)
        is_leader = facts.role == LEADER
        revealed = output.target if output.kind == contract.APPLY else getattr(output.facts, "commit", 0)
        if not pending or (is_leader and not state.has_unsaved_writes):
            self._report_progress(facts)
            state.revealed_commit(revealed)
            writes_ahead = True
        else:
            if is_leader:
                self._report_role(facts)
            self.place = self._cluster.places.last_change(self.node, COMMIT)
            state.committed(facts, at_most=revealed)
            writes_ahead = is_leader or revealed > state.last_index
        if writes_ahead and next_save is not None and self._cluster.persists:
            self.place = next_save.place
            state.written(next_save.facts or facts)
        elif is_leader and isinstance(message := output.facts, Append):
            self.place = output.place
            state.sent_up_to(message.prev_index + len(message.entries), facts)

    def _report_saved_commit(self, saved: Facts, facts: Facts) -> None:
        """Report a commit index that a leader has saved, and will still know after a crash. See `FeatureHost`."""

    def _report_fault(self, *fields: str) -> None:
        for listener in self._listeners[events.FAULT]:
            listener(Event(self._timeline.now, "", events.FAULT, fields))

    def _report_progress(self, facts: Facts) -> None:
        """Report any change in role or commit index. Both can depend on state that the same call saved."""
        self._report_role(facts)
        self.place = self._cluster.places.last_change(self.node, COMMIT)
        self._state.committed(facts)

    def _report_role(self, facts: Facts) -> None:
        self.place = self._cluster.places.last_change(self.node, ROLE)
        self._state.changed(facts)

    def _send(self, output: Output) -> None:
        message: Sent = output.facts
        self._cluster.payloads[id(message)] = message, output.value
        self.messages_sent += 1
        self.emit(events.SEND, message)
        self._transmit(message)

    def _transmit(self, message: Any) -> None:
        self._network.send(self, message)

    def _answer_read(self, output: Output) -> None:
        """Do nothing, because only a `FeatureHost` has reads to answer."""

    def _restore(self, output: Output) -> None:
        index = output.target
        content = contract.unpacked(output.value)
        self._state.restored(index, _digest(content))
        self.applied = self._snapshot = index
        self._unwritten = None
        self._store = KeyValueStore(content)

    def _apply(self, output: Output) -> None:
        index = output.target
        command = output.value
        entry = self._state.entry(index, command)
        if index == len(self._cluster.applied) + 1:
            self._cluster.applied.append(entry)
        self.emit(events.APPLY, (index, entry))
        self.applied = index
        self.applied_term = max(self.applied_term, entry.term)
        self._store.apply(index, command)
        waiting = self._clients.pop(command_id(command), None)
        if waiting is not None:
            self.applied_term = max(self.applied_term, waiting.term)
            self._respond(waiting.number, waiting.pending, Outcome(OK, self._store.result(index, command)))

    def _respond(self, number: int, pending: PendingOutcome, outcome: Outcome) -> None:
        self._cluster.unanswered -= 1
        self.emit(events.OUTCOME, (number, outcome))
        pending.answer(outcome)

    def _note(self, kind: str, peer: Any, value: Any) -> Facts | Sent | None:
        """Convert a saved state, the state at a checkpoint, or a message to the form used in events."""
        if kind == contract.CHECKPOINT:  # a server that's still starting has no readable state
            return None if self.node is None else self._cluster.user.reader.read(self.node)
        if kind == contract.SAVE:
            return self._saved_facts(value)
        return self._forms.form(self.id, peer, value, self._received)

    def _saved_facts(self, state: Any) -> Facts | None:
        """Return the facts in a saved state. Facts that are missing from the saved state are read from memory."""
        user = self._cluster.user
        memory = user.reader.read(self.node)
        saved = user.reader.saved(state, None if self.node is None else memory)
        if saved is None or self.node is None:  # the server is starting and is saving the state it just loaded
            return saved and saved._replace(log=None)
        if saved.log is not None and memory.log is not None and len(memory.log) == len(saved.log) + user.dummy_entries:
            # The saved log omits the dummy first entry.
            saved = saved._replace(log=[*memory.log[: user.dummy_entries], *saved.log])
        return saved if saved.first_index else saved._replace(first_index=memory.first_index)


_OUTPUT_HANDLERS: Final[Mapping[str, Callable[[UserHost, Output], None]]] = {
    contract.SEND: UserHost._send,
    contract.APPLY: lambda host, output: host._apply(output),
    contract.RESTORE: UserHost._restore,
    contract.CHECKPOINT: lambda _host, _output: None,
    contract.ANSWER_READ: lambda host, output: host._answer_read(output),
}


def _digest(state: object) -> str:
    return blake2b(compact(state).encode(errors="backslashreplace"), digest_size=16).hexdigest()
