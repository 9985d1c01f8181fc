"""A node with fake ports: the test controls its disk, network, clock, and peers. A `World` connects several."""

from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from random import Random
from typing import Any

from raftsim.machine.base import InvalidRequest, Slices
from raftsim.raft.config import Config, of
from raftsim.raft.log import SnapshotMeta, bootstrapped
from raftsim.raft.messages import Append, AppendReply, Vote, VoteReply
from raftsim.raft.output import ChunkRequest, Write
from raftsim.raft.roles import LEADER
from raftsim.raft.settings import Settings
from raftsim.server.node import Node
from raftsim.server.node_settings import NodeSettings
from raftsim.server.peer_messages import PeerInfo, PeerMessage
from raftsim.server.requests import OK, Command, Outcome, Query, ReadIndex, Relay, RelayReply, Request
from tests.raft.disk import HandDisk


class Recorder:
    """Records every command. The query ("all",) returns all of them."""

    def __init__(self) -> None:
        self.commands: list[bytes] = []

    def check_command(self, data: bytes) -> None:
        if data == b"bad":
            raise InvalidRequest("a bad command")

    def apply(self, index: int, data: bytes) -> Any:
        self.commands.append(data)
        return index, data

    def snapshot(self) -> Iterator[bytes]:
        return iter([b"|".join(self.commands)])

    def restore(self, state: Iterable[bytes]) -> Slices[None]:
        whole = b""
        for part in state:
            whole += part
            yield
        if whole == b"corrupt":
            raise ValueError("it is corrupt")
        self.commands = whole.split(b"|") if whole else []

    def replace(self, index: int, state: Iterable[bytes]) -> Slices[None]:
        del index
        yield from self.restore(state)

    def query(self, query: tuple[Any, ...]) -> Any:
        if query != ("all",):
            raise InvalidRequest("a bad query")
        return tuple(self.commands)


ALL = Query(("all",))


class HandClock:
    """A clock that the test sets; several servers may share one."""

    def __init__(self) -> None:
        self.time = 0.0


class Station:
    """One node with its ports."""

    def __init__(
        self,
        id: str,
        config: Config,
        *,
        clock: HandClock | None = None,
        settings: Settings | None = None,
        node_settings: NodeSettings | None = None,
        seed: int = 0,
        history_id: str = "history",
    ) -> None:
        self.id = id
        self.history_id = history_id
        self.clock = clock or HandClock()
        self.settings = settings or Settings()
        self.node_settings = node_settings or NodeSettings()
        self.seed = seed
        self.lives = 0
        begun = bootstrapped(config)
        self.disk = HandDisk(begun.hard, begun.entries)
        self.linked = {*config.members()} - {id}  # the peers a message can be sent to
        self.silenced: set[str] = set()  # the peers whose messages an injected fault holds back
        self.start()

    def start(self, *, turn: bool = True, commit: int | None = None) -> None:
        """Start the node from the disk. Without `turn` the test runs the first turns."""
        self.lives += 1
        self.machine = Recorder()
        self.deadline = float("inf")
        self.turn_wanted = False
        restored = self.disk.restored()
        restored.commit = commit
        self.saving: list[tuple[SnapshotMeta, Iterator[bytes]]] = []
        self.reading: list[tuple[ChunkRequest, int]] = []
        self.sent: list[PeerMessage] = []
        self.peers: dict[str, str] = {}
        self.used: list[str] = []  # the ports, in the order in which they were used
        self.told: list[tuple[str, Any]] = []  # events of the observer
        self.node = Node(
            PeerInfo(self.id, f"{self.id}.global", self.id, 3),
            restored,
            self.machine,
            disk=self,
            network=self,
            clock=self,
            rng=Random(f"{self.seed}/{self.id}/{self.lives}"),
            settings=self.settings,
            node_settings=self.node_settings,
            history_id=self.history_id,
            observer=lambda kind, subject: self.told.append((kind, subject)),
        )
        self.node.start()
        if turn:
            self.turn()

    # the ports

    def submit(self, write: Write) -> None:
        self.used.append("submit")
        self.disk.unsynced.append(write)

    def save_snapshot(self, meta: SnapshotMeta, state: Iterator[bytes]) -> None:
        assert not self.saving, "two at a time"
        self.saving.append((meta, state))

    def read_chunk(self, wanted: ChunkRequest, max_bytes: int) -> None:
        self.reading.append((wanted, max_bytes))

    def load_snapshot(self, meta: SnapshotMeta) -> Iterator[bytes]:
        self.used.append("load_snapshot")
        state = dict(self.disk.snapshots)[meta]
        return (state[place : place + 3] for place in range(0, len(state), 3))

    def compact(self, index: int) -> None:
        self.disk.compact(index)

    def send(self, message: PeerMessage) -> bool:
        if message.dst not in self.linked:
            return False
        self.used.append(type(message).__name__)
        self.sent.append(message)
        return True

    def set_peers(self, addresses: Mapping[str, str]) -> None:
        self.used.append("set_peers")
        self.peers = dict(addresses)

    def can_overtake(self, _peer: str) -> bool:
        return False

    def silences(self, peer: str) -> bool:
        return peer in self.silenced

    def now(self) -> float:
        return self.clock.time

    def wall_ns(self) -> int:
        return 0

    def wake_at(self, deadline: float) -> None:
        self.deadline = deadline

    def schedule_turn(self) -> None:
        self.turn_wanted = True

    # steps of the test

    def turn(self) -> None:
        """Run the turns that the node has asked for."""
        while self.turn_wanted:
            self.turn_wanted = False
            self.node.turn()

    def wait(self, seconds: float) -> None:
        """Let time pass, and run the timers of the node."""
        end = self.clock.time + seconds
        while self.deadline <= end:
            self.clock.time = max(self.clock.time, self.deadline)
            self.node.turn()
            self.turn()
        self.clock.time = end

    def receive(self, *messages: PeerMessage) -> None:
        """Deliver the messages in one turn."""
        for message in messages:
            self.node.receive(message)
        self.turn()

    def ask(self, *requests: Request) -> list[Outcome]:
        """Send the requests in one turn. Their outcomes are appended to the list as they come."""
        outcomes: list[Outcome] = []
        for request in requests:
            self.node.request(request, outcomes.append)
        self.turn()
        return outcomes

    @property
    def unsynced(self) -> Sequence[Write]:
        return self.disk.unsynced

    def sync(self, *, writes: int | None = None) -> None:
        """The disk finishes its first `writes` writes, or all, and reports them together."""
        count = len(self.unsynced) if writes is None else min(writes, len(self.unsynced))
        for _ in range(count):
            seq = self.disk.keep_write()
        if count:
            self.node.synced(seq)
            self.turn()

    def save(self) -> SnapshotMeta:
        """The disk finishes saving the snapshot."""
        ((meta, state),) = self.saving
        self.saving.clear()
        self.disk.keep_snapshot(meta, b"".join(state))
        self.node.snapshot_saved(meta)
        self.turn()
        return meta

    def read(self) -> None:
        """The disk reads the requested parts of snapshots."""
        reading, self.reading = self.reading, []
        for wanted, max_bytes in reading:
            self.node.chunk_read(wanted, self.disk.read(wanted, max_bytes))
        self.turn()

    def work(self) -> None:
        """The disk finishes all its work."""
        self.sync()
        self.read()
        if self.saving:
            self.save()

    def took[M](self, kind: type[M]) -> list[M]:
        """The messages of this type that were sent since the last call; others are dropped."""
        left, self.sent = self.sent, []
        return [message for message in left if isinstance(message, kind)]


# one server; the test acts as its peers


def follower_of_b(**node_settings: Any) -> Station:
    """`a`, one of three, follows `b` in term 1."""
    station = Station("a", of("a", "b", "c"), node_settings=NodeSettings(**node_settings))
    station.receive(heartbeat(station, term=1, leader="b"))
    station.sync()
    station.took(object)
    return station


def heartbeat(station: Station, *, term: int, leader: str, commit: int = 0) -> Append:
    log = station.node.raft.log
    return Append(term, leader, station.id, log.last_index, log.last_term, [], commit, 0)


def confirm_read_index(station: Station, index: int) -> None:
    """Answer the follower's only relay, which asks for a read index."""
    (relay,) = station.took(Relay)
    assert relay.request == ReadIndex()
    station.receive(RelayReply(relay.dst, relay.src, relay.id, Outcome(OK, index)))


def leader_of_three(*, ready: bool = True, settings: Settings | None = None, **node_settings: Any) -> Station:
    """`a`, one of three, leads term 1. Its opening entry is at index 2; if `ready`, it is committed on all servers."""
    station = Station("a", of("a", "b", "c"), settings=settings, node_settings=NodeSettings(**node_settings))
    win_election(station)
    if ready:
        acknowledge(station, by="b")
        acknowledge(station, by="c")
    station.took(object)
    return station


def win_election(station: Station) -> None:
    """Let `a` time out, and grant it just enough votes."""
    station.wait(station.deadline - station.now())
    while station.node.raft.role != LEADER:
        station.sync()
        votes = station.took(Vote)
        assert votes
        for vote in votes[: len(station.node.raft.config.voters) // 2]:
            station.receive(VoteReply(vote.term, vote.dst, "a", granted=True, pre=vote.pre))
    station.sync()


def acknowledge(station: Station, *, by: str = "b") -> None:
    """The follower `by` acknowledges the leader's whole log and its latest round."""
    raft = station.node.raft
    station.receive(AppendReply(raft.term, by, station.id, ok=True, index=raft.log.last_index, round=raft.round))


def run_with(station: Station, responders: str, seconds: float) -> None:
    """Let time pass while only the followers in `responders` acknowledge the leader."""
    end = station.now() + seconds
    while station.now() < end:
        station.wait(0.05)
        station.sync()
        for id in responders:
            acknowledge(station, by=id)


def confirm(station: Station, *, by: str = "b") -> None:
    """The followers in `by` reply to the leader's latest round, without acknowledging any new entries."""
    raft = station.node.raft
    station.wait(0)  # a waiting change starts its round at the next timer
    replies = [
        AppendReply(raft.term, id, station.id, ok=True, index=raft.progress[id].match, round=raft.round) for id in by
    ]
    station.receive(*replies)


def begin_change(station: Station, request: Request, *, confirmed_by: str = "b") -> list[Outcome]:
    """Request a change to the voters, and let the followers in `confirmed_by` confirm it, so that it's appended."""
    config_index = station.node.raft.config_index
    outcomes = station.ask(request)
    confirm(station, by=confirmed_by)
    assert station.node.raft.config_index > config_index
    return outcomes


def depose(station: Station, *, term: int | None = None) -> None:
    """A message of a higher term arrives, whose leader is still unknown."""
    higher = station.node.raft.term + 1 if term is None else term
    station.receive(AppendReply(higher, "c", station.id, ok=False, index=0))
    station.sync()


def do(station: Station, *commands: bytes) -> None:
    """Commit and apply the commands one by one."""
    for data in commands:
        station.ask(Command(data))
        station.sync()
        acknowledge(station)


def state_of(station: Station) -> tuple[bytes, ...]:
    (outcome,) = station.ask(Query(("all",), stale=True))
    return tuple(outcome.value)


# Several nodes and the links between them.
#
# Links keep the order of messages, as TCP connections do. Messages on a link are lost when it breaks.


class World:
    """The servers, and a queue of messages for each direction of each link."""

    def __init__(
        self,
        *ids: str,
        settings: Settings | None = None,
        node_settings: NodeSettings | None = None,
        seed: int = 0,
        config: Config | None = None,
    ) -> None:
        self.clock = HandClock()
        config = config or of(*ids)
        self.stations = {
            id: Station(id, config, clock=self.clock, settings=settings, node_settings=node_settings, seed=seed)
            for id in ids
        }
        self.lines: dict[tuple[str, str], deque[PeerMessage]] = {
            (src, dst): deque() for src in ids for dst in ids if src != dst
        }
        for station in self.stations.values():
            station.linked = {*ids} - {station.id}

    def __getitem__(self, id: str) -> Station:
        return self.stations[id]

    def collect(self) -> None:
        for station in self.stations.values():
            for message in station.took(object):
                assert isinstance(message, PeerMessage)
                self.lines[message.src, message.dst].append(message)

    def deliver(self, line: tuple[str, str]) -> None:
        """Deliver the first message of this queue."""
        self.collect()
        if self.lines[line]:
            self.stations[line[1]].receive(self.lines[line].popleft())

    def cut(self, one: str, other: str) -> None:
        """Break the link between two servers, and drop its messages."""
        self.collect()
        for src, dst in ((one, other), (other, one)):
            self.lines[src, dst].clear()
            if dst in self.stations[src].linked:
                self.stations[src].linked.remove(dst)
                self.stations[src].node.link_lost(dst)
                self.stations[src].turn()

    def join(self, one: str, other: str) -> None:
        for src, dst in ((one, other), (other, one)):
            self.stations[src].linked.add(dst)
            self.stations[src].node.peer_seen(self.stations[dst].node.info)
            self.stations[src].turn()

    def crash(self, id: str) -> None:
        """Restart the server after power loss: unsynced writes are lost."""
        for other in self.stations:
            if other != id:
                self.cut(id, other)
        self.stations[id].node.stop()
        self.stations[id].start()

    def tick(self, seconds: float) -> None:
        """Let time pass for all servers, and run each due timer once."""
        self.clock.time += seconds
        for station in self.stations.values():
            if station.deadline <= self.clock.time:
                station.node.turn()
                station.turn()

    def run(self, seconds: float) -> None:
        """Run for some time without faults."""
        end = self.clock.time + seconds
        while self.clock.time < end:
            self.settle()
            self.tick(0.01)

    def settle(self) -> None:
        """Deliver messages and sync disks until no work is left at this moment."""
        while True:
            self.collect()
            busy = [line for line in self.lines if self.lines[line]]
            for line in busy:
                self.deliver(line)
            for station in self.stations.values():
                busy += [(station.id, "")] * (len(station.unsynced) + len(station.saving) + len(station.reading))
                station.work()
            if not busy:
                return

    def leader(self) -> Station:
        self.run(5.0)
        for _ in range(100):  # removed servers that have not learned of it may disturb the others
            leaders = [station for station in self.stations.values() if station.node.raft.role == LEADER]
            if len(leaders) == 1:
                return leaders[0]
            self.run(0.1)
        raise AssertionError("no leader")
