"""A cluster for tests, in which the test delivers the messages.

A `Cluster` is several `Host`s and the messages between them. `run` delivers all messages; a test that needs an
order calls `deliver`.
"""

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from random import Random

from raftsim.raft.config import Config, of
from raftsim.raft.log import COMMAND, CONFIG, Entry, HardState, SnapshotMeta
from raftsim.raft.messages import Message
from raftsim.raft.output import ChunkRequest, Event, Output, Write
from raftsim.raft.raft import Raft
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings
from tests.raft.disk import HandDisk

# A `Host` is one server, whose clock and disk the test controls.
#
# With a slow disk, its writes are durable only after `sync`, and the messages that wait for them are sent then. The
# state of its machine is the list of the applied commands, so a test can see which entries a snapshot covers.


PLAIN = Settings(pre_vote=False, stickiness=False, check_quorum=False)  # the protocol of the paper alone


def command(term: int, index: int) -> Entry:
    """A command entry with data that depends on `index` and `term` only."""
    return Entry(term, COMMAND, f"{term}.{index}".encode())


def log_of(config: Config, *terms: int) -> list[Entry]:
    """Return a log with `config` at index 1, followed by entries with these terms."""
    return [Entry(0, CONFIG, config), *(command(term, index) for index, term in enumerate(terms, 2))]


def terms_of(raft: Raft) -> list[int]:
    """The terms of the entries in the log, from its base on."""
    return [entry.term for entry in raft.log.slice(raft.log.base_index, raft.log.last_index)]


@dataclass
class Time:
    now: float = 0.0


class Host:
    """One server with its disk and the messages that it has sent."""

    def __init__(
        self,
        id: str,
        entries: Sequence[Entry],
        *,
        hard: HardState | None = None,
        settings: Settings | None = None,
        time: Time | None = None,
        slow_disk: bool = False,
    ) -> None:
        self.id = id
        self.settings = settings or Settings()
        self.time = time or Time()
        self.slow_disk = slow_disk  # True: only `sync` makes anything durable
        self.slow_reads = False  # True: only `read_chunks` reads snapshots for followers
        self.chunk_bytes = 4
        self.disk = HandDisk(hard or HardState(), entries)
        self._start()

    def _start(self) -> None:
        self.raft = Raft(self.id, self.disk.restored(), self.settings, Random(self.id), self.time.now)
        self.synced_seq = 0
        self.held: deque[tuple[int, list[Message]]] = deque()
        self.sent: list[Message] = []
        self.applied: list[Entry] = []
        self.state: list[bytes] = []  # the state of the machine
        self.restored: list[SnapshotMeta] = []
        self.wanted: list[ChunkRequest] = []
        self.reads: list[tuple[int, int]] = []
        self.events: list[Event] = []

    def restart(self, *, surviving_writes: int = 0) -> None:
        """Cut the power and restart. The first `surviving_writes` of the unsynced writes are on the disk."""
        for _ in range(min(surviving_writes, len(self.unsynced))):
            self.disk.keep_write()
        self._start()

    @property
    def unsynced(self) -> deque[Write]:
        return self.disk.unsynced

    # inputs

    def receive(self, *messages: Message) -> None:
        """Receive these messages in one turn."""
        for message in messages:
            self.raft.receive(message, self.time.now)
        self.turn()

    def wake(self) -> None:
        self.raft.tick(self.time.now)
        self.turn()

    def time_out(self) -> None:
        """Move the clock to the time at which this server's timer fires."""
        self.time.now = max(self.time.now, self.raft.deadline)
        self.wake()

    def propose(self, *commands: bytes) -> list[int]:
        """Propose these commands in one turn. Returns their indexes."""
        indexes = [self.raft.propose(data)[0] for data in commands]
        self.turn()
        return indexes

    def read(self, *ids: int) -> None:
        for id in ids:
            self.raft.read(id)
        self.turn()

    def snapshot(self, *, trailing: int = 0) -> SnapshotMeta:
        """Save a snapshot, which is immediately durable, and compact the log."""
        self.turn()
        index, term = self.raft.commit, self.raft.log.term_at(self.raft.commit)
        assert term is not None
        config_index, config = self.raft.configs[0]
        meta = SnapshotMeta(index, term, config, config_index)
        self.disk.keep_snapshot(meta, b"|".join(self.state))
        self.raft.compacted(meta, trailing)
        self.disk.compact(self.raft.log.base_index)
        return meta

    def read_chunks(self) -> None:
        """Read the chunks that followers need from the snapshots of this server."""
        while self.wanted:
            wanted = self.wanted.pop(0)
            self.raft.chunk(wanted, self.disk.read(wanted, self.chunk_bytes), self.time.now)
        self.turn()

    # the turn and the disk

    def turn(self) -> None:
        while (output := self.raft.drain(self.time.now)) is not None:
            self._act(output)
            if not self.slow_disk:
                self._sync_all()
            if self.wanted and not self.slow_reads:
                self.read_chunks()

    def _act(self, output: Output) -> None:
        self.events += output.events
        if output.write is not None:
            self.unsynced.append(output.write)
        self.sent += output.send
        if output.send_after_sync:
            self.held.append((output.sync_seq, output.send_after_sync))
        self.wanted += output.chunks
        if output.restore is not None:
            self.restored.append(output.restore)
            state = dict(self.disk.snapshots)[output.restore]
            self.state = state.split(b"|") if state else []
        if output.apply is not None:
            self._apply(*output.apply)
        self.reads += output.reads
        self._release()

    def _apply(self, lo: int, hi: int) -> None:
        entries = self.raft.log.slice(lo, hi)
        assert len(entries) == hi - lo
        self.applied += entries
        self.state += [entry.data for entry in entries if entry.kind == COMMAND and isinstance(entry.data, bytes)]

    def sync(self) -> None:
        """Finish all writes."""
        self._sync_all()
        self.turn()

    def sync_one(self) -> None:
        self._synced(self.disk.keep_write())
        self.turn()

    def _sync_all(self) -> None:
        if self.unsynced:
            while self.unsynced:
                seq = self.disk.keep_write()
            self._synced(seq)

    def _synced(self, seq: int) -> None:
        self.synced_seq = seq
        self.raft.persisted(seq, self.time.now)
        self._release()

    def _release(self) -> None:
        while self.held and self.held[0][0] <= self.synced_seq:
            self.sent += self.held.popleft()[1]

    # sent messages

    def take(self) -> list[Message]:
        """The messages that were sent since the last call."""
        left, self.sent = self.sent, []
        return left

    def took[M](self, kind: type[M]) -> list[M]:
        """The messages of this class that were sent since the last call."""
        return [message for message in self.take() if isinstance(message, kind)]

    def only[M](self, kind: type[M]) -> M:
        (message,) = self.took(kind)
        return message


class Cluster:
    """`logs`: by server, the terms of its entries from index 2 on. `term`: the term that all servers have seen."""

    def __init__(
        self,
        *ids: str,
        logs: Mapping[str, Sequence[int]] | None = None,
        term: int = 0,
        settings: Settings | None = None,
        slow_disk: bool = False,
        config: Config | None = None,
    ) -> None:
        self.time = Time()
        self.config = config or of(*ids)
        self.net: list[Message] = []
        self.down: set[str] = set()  # these servers neither send nor receive
        self.blocked: set[tuple[str, str]] = set()  # (src, dst): these links lose all messages
        self.hosts = {
            id: Host(
                id,
                log_of(self.config, *(logs or {}).get(id, ())),
                hard=HardState(term),
                settings=settings,
                time=self.time,
                slow_disk=slow_disk,
            )
            for id in ids
        }

    def __getitem__(self, id: str) -> Host:
        return self.hosts[id]

    def raft(self, id: str) -> Raft:
        return self.hosts[id].raft

    def collect(self) -> list[Message]:
        """Take over the messages that servers have sent. Returns all messages on their way."""
        for host in self.hosts.values():
            self.net += [message for message in host.take() if host.id not in self.down]
        return self.net

    def deliver(self, wanted: Callable[[Message], bool] = lambda _: True) -> int:
        """Deliver the `wanted` messages of those on their way. Returns how many were delivered."""
        going = [message for message in self.collect() if wanted(message)]
        self.net = [message for message in self.net if not wanted(message)]
        for message in going:
            if message.dst in self.down or message.dst not in self.hosts or (message.src, message.dst) in self.blocked:
                continue
            self.hosts[message.dst].receive(message)
        return len(going)

    def run(self) -> int:
        """Deliver messages until there are none. Returns their number."""
        total = 0
        while count := self.deliver():
            total += count
            assert total < 10_000, "it never gets quiet"
        return total

    def elect(self, id: str) -> Host:
        """Elect `id`: all servers miss their leader for an election timeout, and the timer of `id` fires first."""
        host = self.hosts[id]
        self.time.now += host.settings.election_timeout_max_s
        host.time_out()
        self.run()
        assert host.raft.role == LEADER, (id, host.raft.role)
        return host

    def beat(self, leader: str) -> None:
        """One heartbeat round."""
        self.hosts[leader].time_out()
        self.run()
