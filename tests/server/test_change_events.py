"""Tests of the ring buffer of state machine changes, and that all servers in a cluster report the same events."""

from typing import Any

import pytest

from raftsim.machine.autopilot_config import AutopilotConfig, set_command
from raftsim.machine.base import Change, EventSource, Machine, UnreadableState
from raftsim.machine.sessions import register_command, session_command
from raftsim.machine.standard import standard_machine
from raftsim.machine.variable_commands import acquire_command, delete_command, put_command
from raftsim.raft.log import COMMAND, CONFIG_SIZE, NOOP, Entry
from raftsim.raft.messages import Append
from raftsim.server.change_events import ANY, BATCHES_PER_READ, MAX_BATCHES, EventFilter, Events, Gap, Subscriber
from raftsim.server.node_settings import NodeSettings
from raftsim.server.requests import OK, Command
from raftsim.sim.world import World
from tests.server import harness

ALL = EventFilter({ANY: frozenset({ANY})}, ANY)


def change(index: int, key: str = "a", **changes: Any) -> Change:
    fields = {"topic": "Variable", "type": "VariableUpdated", "namespace": "default", "payload": {}, **changes}
    return Change(index=index, key=key, **fields)


def filled(*indexes: int) -> Events:
    events = Events()
    for index in indexes:
        events.changed(change(index))
    return events


def follow(events: Events, index: int = 0, wanted: EventFilter = ALL) -> Subscriber:
    return events.follow(wanted, index, lambda: None)


def indexes(follower: Subscriber) -> list[int]:
    return [batch.index for batch in follower.take()]


@pytest.mark.parametrize(
    ("asked", "got"),
    [(0, [3, 5, 9]), (1, [3, 5, 9]), (3, [3, 5, 9]), (4, [5, 9]), (5, [5, 9]), (9, [9]), (10, [9]), (1 << 64, [9])],
)
def test_subscription_starts_at_the_nearest_index(asked: int, got: list[int]) -> None:
    follower = follow(filled(3, 5, 9), asked)
    assert indexes(follower) == got
    assert indexes(follower) == []


def test_subscription_past_the_end_starts_at_the_only_batch() -> None:
    assert indexes(follow(filled(3), 9)) == [3]


def test_later_changes_wake_the_subscriber() -> None:
    events, woken = Events(), []
    follower = events.follow(ALL, 7, lambda: woken.append(1))
    assert indexes(follower) == []
    events.changed(change(2))
    assert (woken, indexes(follower)) == ([1], [2])
    follower.leave()
    follower.leave()
    events.changed(change(3))
    assert woken == [1]


def test_changes_from_one_entry_share_batch() -> None:
    events = Events()
    for key, index in (("a", 4), ("b", 4), ("c", 5)):
        events.changed(change(index, key))
    batches = follow(events).take()
    assert [[found.key for found in batch.changes] for batch in batches] == [["a", "b"], ["c"]]


def test_subscriber_that_falls_behind_the_ring_gets_a_gap() -> None:
    events = filled(1)
    slow = follow(events)
    for index in range(2, MAX_BATCHES + 1):
        events.changed(change(index))
    up_to_date = follow(events, MAX_BATCHES)
    assert indexes(up_to_date) == [MAX_BATCHES]
    events.changed(change(MAX_BATCHES + 1))
    with pytest.raises(Gap):
        slow.take()
    assert indexes(up_to_date) == [MAX_BATCHES + 1]
    assert indexes(follow(events))[0] == 2


def test_replaced_state_is_a_gap_for_every_subscriber() -> None:
    events = filled(3, 5)
    behind, up_to_date = follow(events), follow(events)
    up_to_date.take()
    events.replaced()
    for follower in (behind, up_to_date):
        with pytest.raises(Gap):
            follower.take()
    resubscribed = follow(events, 5)
    assert indexes(resubscribed) == []
    events.changed(change(4))
    assert indexes(resubscribed) == [4]


def test_batches_per_read_are_limited() -> None:
    follower = follow(filled(*range(1, BATCHES_PER_READ + 11)))
    assert [len(follower.take()) for _ in range(3)] == [BATCHES_PER_READ, 10, 0]


def test_fully_matching_batches_are_shared_and_others_are_filtered() -> None:
    events = filled(3)
    events.changed(change(4, "a"))
    events.changed(change(4, "b"))
    only_a = EventFilter({"Variable": frozenset("a")}, ANY)
    first, second, part = (follow(events, wanted=wanted).take() for wanted in (ALL, ALL, only_a))
    assert all(mine is yours for mine, yours in zip(first, second, strict=True))
    assert part[0] is first[0]
    assert [each.key for each in part[1].changes] == ["a"]
    assert len(first[1].changes) == 2


@pytest.mark.parametrize(
    ("topics", "namespace", "taken"),
    [
        ({"*": ["*"]}, "*", "abcde"),
        ({"*": ["*"]}, "default", "ace"),
        ({"*": ["*"]}, "other", "be"),
        ({"Variable": ["*"]}, "*", "abd"),
        ({"Variable": ["a", "d"]}, "*", "ad"),
        ({"Variable": ["a"], "Token": ["*"]}, "*", "ace"),
        ({"*": ["a", "e"]}, "*", "ae"),
        ({"Token": ["alias"]}, "*", "e"),
        ({"Node": ["*"]}, "*", ""),
        ({"": ["*"]}, "*", ""),
        ({"Variable": [""]}, "*", ""),
    ],
)
def test_filters(topics: dict[str, list[str]], namespace: str, taken: str) -> None:
    events = Events()
    events.changed(change(1, "a"))
    events.changed(change(2, "b", namespace="other"))
    events.changed(change(3, "c", topic="Token"))
    events.changed(change(4, "d", namespace="third"))
    events.changed(change(5, "e", topic="Token", namespace="", filter_keys=("alias",)))
    wanted = EventFilter({topic: frozenset(keys) for topic, keys in topics.items()}, namespace)
    found = [each.key for batch in follow(events, wanted=wanted).take() for each in batch.changes]
    assert "".join(found) == taken


# A server that is far behind.


@pytest.fixture
def events(monkeypatch: pytest.MonkeyPatch) -> Events:
    """Collect the events of this test's stations, which use the standard state machine."""
    events = Events()

    def machine() -> Machine:
        made = standard_machine()
        made.listen(events)
        return made

    monkeypatch.setattr(harness, "Recorder", machine)
    return events


def put(number: int, cas: int | None = None) -> bytes:
    return put_command("default", f"a/{number % 5}", {"b": "x", "a": str(number)}, cas, number)


def follower_with_commands(commands: list[bytes], far_behind: int = 8, **settings: int) -> harness.Station:
    """Create a follower that receives these commands together, all committed. An empty one is a new leader's entry."""
    station = harness.follower_of_b(apply_batch_entries=4, **settings)
    station.node.far_behind = far_behind
    entries = [Entry(1, COMMAND if data else NOOP, data) for data in commands]
    station.receive(Append(1, "b", "a", 1, 0, entries, 1 + len(entries), 1))
    return station


def test_bulk_replay_produces_same_state_and_reports_gap(events: Events) -> None:
    lock = acquire_command("default", "a/1", None, 5, "id", 10**10, 0)
    commands = [put(0), put(1), put(2), put(0, cas=9), lock, put(1), delete_command("default", "a/2", None), put(3)]
    commands += [register_command(1), put(4), session_command(10, 1, put(7)), put(8), b"", put(9), put(10), put(3)]
    commands += [set_command(AutopilotConfig(min_quorum=3), None), *(put(5 * number) for number in range(14))]
    follower = follow(events)
    fast = follower_with_commands(commands)
    with pytest.raises(Gap):
        follower.take()
    assert indexes(follow(events)) == list(range(19, 33))
    slow = follower_with_commands(commands, far_behind=len(commands))
    assert fast.told == slow.told
    states = [b"".join(station.node.router._machine.snapshot()) for station in (fast, slow)]
    assert states[0] == states[1]
    assert fast.node.compaction.applied_bytes == slow.node.compaction.applied_bytes


@pytest.mark.usefixtures("events")
@pytest.mark.parametrize(
    ("threshold", "eightfold"),
    [({"snapshot_threshold_entries": 4}, 32), ({"snapshot_threshold_bytes": CONFIG_SIZE + 3 * len(put(1))}, 284)],
)
def test_bulk_replay_raises_snapshot_threshold_eightfold(threshold: dict[str, int], eightfold: int) -> None:
    def first_snapshot(count: int, far_behind: int) -> int:
        return follower_with_commands([put(1)] * count, far_behind, **threshold).saving[0][0].index

    assert first_snapshot(400, far_behind=400) == 4
    assert first_snapshot(400, far_behind=8) == eightfold
    assert first_snapshot(23, far_behind=8) == 16  # it is no longer far behind


@pytest.mark.usefixtures("events")
def test_bulk_replay_stops_at_invalid_command() -> None:
    with pytest.raises(UnreadableState, match="index 7 isn't a valid command"):
        follower_with_commands([*map(put, range(5)), b"other", *map(put, range(20))])


@pytest.mark.usefixtures("events")
def test_bulk_replay_returns_results_to_waiting_clients() -> None:
    station = harness.leader_of_three(apply_batch_entries=4)
    station.node.far_behind = 8
    outcomes = station.ask(*(Command(put(number)) for number in range(30)))
    station.sync()
    harness.acknowledge(station)
    assert [outcome.value["index"] for outcome in outcomes] == list(range(3, 33))


@pytest.mark.usefixtures("events")
@pytest.mark.parametrize("far_behind", [8, 100])
def test_deposed_leader_completes_requests_for_committed_entries(far_behind: int) -> None:
    station = harness.leader_of_three(apply_batch_entries=4)
    station.node.far_behind = far_behind
    outcomes = station.ask(*(Command(put(number)) for number in range(30)))
    station.sync()
    term = station.node.raft.term
    station.receive(Append(term + 1, "b", "a", 32, term, [Entry(term + 1, NOOP, b"")], 33, 1))
    assert [outcome.kind for outcome in outcomes] == [OK] * 30


# A cluster: the same events on every server, however its machine got its state, or a reported gap.

OFTEN = NodeSettings(snapshot_threshold_entries=20, trailing_entries=5)


class ClusterWithEvents:
    """A cluster, with the events of each server's current incarnation by server name."""

    def __init__(self) -> None:
        self.rings: dict[str, Events] = {}
        self._made: list[Events] = []
        self.world = World(3, seed=7, machine=self._machine, node_settings=OFTEN)
        self._name(*self.world.names)
        assert self.world.run_until(lambda: self.world.leader() is not None, 30)

    def restart(self, name: str) -> None:
        self.world.crash(name)
        self.world.restart(name)
        self._name(name)

    def write(self, count: int) -> None:
        leader = self.world.leader()
        assert leader is not None
        for number in range(count):
            assert (
                self.world.request(leader, Command(put_command("default", f"a/{number}", {"k": "v"}, None, 7))).kind
                == OK
            )

    def changes(self, name: str, index: int = 0) -> list[Change]:
        follower = self.rings[name].follow(ALL, index, lambda: None)
        found: list[Change] = []
        while batches := follower.take():
            found += [change for batch in batches for change in batch.changes]
        return found

    def _machine(self) -> Machine:
        machine = standard_machine()
        assert isinstance(machine, EventSource)
        machine.listen(events := Events())
        self._made.append(events)
        return machine

    def _name(self, *names: str) -> None:
        for name, events in zip(names, self._made[-len(names) :], strict=True):
            self.rings[name] = events


def test_every_server_reports_the_same_events() -> None:
    servers = ClusterWithEvents()
    servers.write(10)
    servers.world.run(1)
    first, second, third = (servers.changes(name) for name in servers.world.names)
    assert len(first) == 10
    assert first == second == third


def test_snapshot_is_reported_as_a_gap_in_the_events() -> None:
    servers = ClusterWithEvents()
    leader = servers.world.leader()
    late, other = [name for name in servers.world.names if name != leader]
    servers.write(1)
    servers.world.run(1)
    follower = servers.rings[late].follow(ALL, 0, lambda: None)
    assert len(follower.take()) == 1
    servers.world.isolate(late)
    servers.write(60)
    servers.world.heal()
    servers.world.run(5)
    with pytest.raises(Gap):
        follower.take()
    servers.write(5)
    servers.world.run(1)
    assert servers.changes(late)[-5:] == servers.changes(other)[-5:]
    assert len(servers.changes(late)) < len(servers.changes(other)) == 66


def test_restart_replays_events_from_log() -> None:
    servers = ClusterWithEvents()
    servers.write(30)
    servers.world.run(1)
    leader = servers.world.leader()
    crashed = next(name for name in servers.world.names if name != leader)
    before = servers.changes(crashed)
    servers.restart(crashed)
    servers.world.run(5)
    again = servers.changes(crashed)
    assert 0 < len(again) < 30
    assert again == before[-len(again) :]
    assert servers.changes(crashed, again[0].index) == again
