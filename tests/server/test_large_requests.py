"""A large call to a plain class is decoded once on each server, while heartbeats continue."""

from dataclasses import dataclass, field

import pytest

from raftsim.machine.acl_commands import put_policy_command
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.plain_class import adapted
from raftsim.machine.sessions import register_command, session_command
from raftsim.raft.log import COMMAND, Entry
from raftsim.raft.messages import Append, AppendReply
from raftsim.replicated import Call, Replicated, command, decoded_calls, query
from raftsim.server.requests import Command, Query
from tests.server import harness
from tests.server.harness import Station, acknowledge, follower_of_b, heartbeat, leader_of_three

ROWS = 6000
built = []


@dataclass
class Row:
    name: str

    def __post_init__(self):
        built.append(self.name)
        if self.name == "bug":
            raise KeyError(self.name)


@dataclass
class Table(Replicated):
    loads: list[int] = field(default_factory=list)

    @command
    def load(self, rows: list[Row]) -> None:
        self.loads.append(len(rows))
        rows.clear()

    @query
    def count(self, rows: list[Row]) -> int:
        return len(rows)


def call(method, count=ROWS, last="a"):
    return Call(method, [{"name": "a" * 10}] * (count - 1) + [{"name": last}])


def loads(station):
    return station.machine.unwrapped().state.loads


@pytest.fixture(autouse=True)
def table(monkeypatch):
    monkeypatch.setattr(harness, "Recorder", lambda: adapted(Table()))
    built.clear()


def rows_per_turn(station: Station, on_turn=lambda: None):
    counts = []
    while station.turn_wanted:
        before, station.turn_wanted = len(built), False
        station.node.turn()
        counts.append(len(built) - before)
        on_turn()
    return counts


def commit(station):
    station.sync()
    acknowledge(station)


def ready_leader():
    station = leader_of_three()
    commit(station)  # the initial state
    station.took(Append)
    return station


@pytest.mark.parametrize("has_session", [False, True])
def test_a_leader_decodes_once_and_without_a_time_limit(has_session):
    station, outcomes, data = ready_leader(), [], call(Table.load).request
    if has_session:
        opened = station.ask(Command(register_command(0)))
        harness.run_with(station, "bc", 10)
        commit(station)
        data = session_command(opened[0].value["value"], 1, data)

    def pass_time():
        if len(built) < ROWS:
            station.clock.time += 0.9
            raft = station.node.raft
            station.node.receive(AppendReply(1, "b", "a", ok=True, index=raft.log.last_index, round=raft.round))

    station.node.request(Command(data), outcomes.append)
    start = station.now()
    assert max(rows_per_turn(station, pass_time)) < ROWS / 5
    assert station.now() - start > station.node_settings.leader_wait_s
    assert len(station.took(Append)) > 10
    commit(station)
    assert (outcomes[0].kind, loads(station), len(built)) == ("ok", [ROWS], ROWS)


def test_a_follower_decodes_a_committed_call_in_slices():
    station = follower_of_b()
    append = heartbeat(station, term=1, leader="b")
    append.entries = [Entry(1, COMMAND, call(Table.load, count).request) for count in (ROWS, 1)]
    station.receive(append)
    station.sync()
    station.node.receive(heartbeat(station, term=1, leader="b", commit=station.node.raft.log.last_index))
    assert max(rows_per_turn(station)) < ROWS / 5
    assert (loads(station), len(built)) == ([ROWS, 1], ROWS + 1)


def test_a_query_is_decoded_once_in_slices():
    station, outcomes, count = ready_leader(), [], call(Table.count)
    station.node.request(Query(count.request), outcomes.append)
    assert max(rows_per_turn(station)) < ROWS / 5
    acknowledge(station)
    assert (count.result(outcomes[0].value), len(built)) == (ROWS, ROWS)


def test_commands_keep_their_order_and_never_share_arguments():
    station, counts = ready_leader(), [ROWS, 1, 1, ROWS, 2]
    station.ask(*(Command(call(Table.load, count).request) for count in counts))
    commit(station)
    assert loads(station) == counts


@pytest.mark.parametrize(("last", "detail"), [(1, f"rows[{ROWS - 1}].name"), ("bug", "KeyError")])
def test_an_invalid_call_is_refused_before_it_is_replicated(last, detail):
    station = ready_leader()
    outcomes = station.ask(Command(call(Table.load, last=last).request), Command(call(Table.load, 1).request))
    commit(station)
    assert ([outcome.kind for outcome in outcomes], loads(station)) == (["refused", "ok"], [1])
    assert detail in outcomes[0].detail


def test_a_large_acl_command_is_not_taken_for_a_call():
    station, text = ready_leader(), "#" * 40_000 + '\nagent { policy = "read" }'
    outcomes = station.ask(Command(put_policy_command("long", "", text, read_rules(text))), Command(text.encode()))
    commit(station)
    assert [outcome.kind for outcome in outcomes] == ["refused", "ok"]
    assert "Table has no command" in outcomes[0].detail


def test_stopping_refuses_a_call_that_is_being_decoded():
    station, outcomes = ready_leader(), []
    station.node.request(Command(call(Table.load).request), outcomes.append)
    station.node.turn()
    station.node.stop()
    assert [(outcome.kind, outcome.reason) for outcome in outcomes] == [("refused", "stopped")]


def test_arguments_that_are_never_used_are_dropped(monkeypatch):
    monkeypatch.setattr(decoded_calls, "_MAX_AGE", 3)
    monkeypatch.setattr(decoded_calls, "_MAX_BYTES", 10)
    calls = decoded_calls.DecodedCalls()
    for data in (b"123456", b"abcdef"):
        calls.add(data, {}, is_committed=False)
    assert [calls.has(data, is_committed=False) for data in (b"123456", b"abcdef")] == [False, True]
    for _ in range(3):
        calls.take(b"other")
    assert not calls.has(b"abcdef", is_committed=False)
