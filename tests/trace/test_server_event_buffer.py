"""Tests for a live server's event buffer."""

import json
from collections import Counter
from collections.abc import Callable

import pytest

from raftsim.raft.log import NOOP, Entry
from raftsim.raft.messages import Append, AppendReply
from raftsim.raft.output import Committed, RoleChanged
from raftsim.server.requests import Command, Query, Relay
from raftsim.trace import server_event_buffer
from raftsim.trace.events import COMMIT, DELIVER, REQUEST, ROLE, SEND, SYNCED
from raftsim.trace.server_event_buffer import EventsMissed, ServerEventBuffer


class Clock:
    def __init__(self) -> None:
        self.now_s = 1000.0

    def __call__(self) -> float:
        return self.now_s


@pytest.fixture
def clock() -> Clock:
    return Clock()


@pytest.fixture
def buffer(clock: Clock) -> ServerEventBuffer:
    return ServerEventBuffer("n1", clock)


def ignore_wakeup() -> None: ...


def commit(buffer: ServerEventBuffer, index: int) -> None:
    buffer.acts[COMMIT](Committed(index, "leader", 1))


def indexes(buffer: ServerEventBuffer, since: int) -> list[int]:
    return [json.loads(line)["fields"]["index"] for _, line in buffer.since(since)]


def test_nothing_is_stored_without_clients(buffer: ServerEventBuffer) -> None:
    commit(buffer, 1)
    assert buffer.last == 0
    buffer.follow(ignore_wakeup)
    with pytest.raises(EventsMissed):
        buffer.since(0)
    assert buffer.since(buffer.last) == []


def test_client_that_reconnects_in_time_misses_nothing(buffer: ServerEventBuffer, clock: Clock) -> None:
    buffer.follow(ignore_wakeup)
    commit(buffer, 1)
    seen = buffer.last
    buffer.leave(ignore_wakeup)
    commit(buffer, 2)
    clock.now_s += server_event_buffer.LINGER_S - 1
    buffer.follow(ignore_wakeup)
    commit(buffer, 3)
    assert indexes(buffer, seen) == [2, 3]
    buffer.leave(ignore_wakeup)
    clock.now_s += server_event_buffer.LINGER_S + 1
    commit(buffer, 4)
    buffer.follow(ignore_wakeup)
    with pytest.raises(EventsMissed):
        buffer.since(seen)


def test_slow_client_is_notified_of_missed_events(buffer: ServerEventBuffer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(server_event_buffer, "MAX_RECORDS", 3)
    woken: list[int] = []
    wake: Callable[[], None] = lambda: woken.append(buffer.last)  # noqa: E731
    buffer.follow(wake)
    start = buffer.last
    for index in range(5):
        commit(buffer, index)
    assert woken == [start + 1, start + 2, start + 3, start + 4, start + 5]
    assert indexes(buffer, start + 2) == [2, 3, 4]
    with pytest.raises(EventsMissed):
        buffer.since(start + 1)


def test_busy_server_skips_only_messages(buffer: ServerEventBuffer, clock: Clock) -> None:
    buffer.follow(ignore_wakeup)
    start = buffer.last
    for _ in range(server_event_buffer.MAX_MESSAGES_PER_S + 10):
        buffer.acts[SEND](Append(1, "n1", "n2", 0, 0))
    commit(buffer, 1)
    clock.now_s += 1
    buffer.acts[SEND](Append(1, "n1", "n2", 0, 0))
    kinds = Counter(json.loads(line)["kind"] for _, line in buffer.since(start))
    assert kinds == {SEND: server_event_buffer.MAX_MESSAGES_PER_S + 1, COMMIT: 1}


def test_events_in_the_same_turn_have_a_cause(buffer: ServerEventBuffer, clock: Clock) -> None:
    buffer.follow(ignore_wakeup)
    start = buffer.last
    buffer.acts[DELIVER](AppendReply(1, "n2", "n1", ok=True, index=3))
    for index in (3, 4, 5):  # on a slow machine a turn can be long, but not a single step of it
        clock.now_s += server_event_buffer.TURN_S * 0.9
        commit(buffer, index)
    clock.now_s += 0.5
    buffer.acts[ROLE](RoleChanged("follower", 1, None))  # caused by a timer
    buffer.acts[SYNCED](7)
    causes = [json.loads(line)["cause"] for _, line in buffer.since(start)]
    assert causes == [None, start + 1, start + 1, start + 1, None, None]


def test_relayed_request_is_caused_by_its_message(buffer: ServerEventBuffer, clock: Clock) -> None:
    buffer.follow(ignore_wakeup)
    start, command = buffer.last, Command(b"put")
    buffer.acts[DELIVER](Relay("n2", "n1", 7, command))
    clock.now_s += server_event_buffer.TURN_S * 2
    buffer.acts[REQUEST]((1, command))
    buffer.acts[REQUEST]((2, Command(b"put")))  # from its own client
    assert [json.loads(line)["cause"] for _, line in buffer.since(start)] == [None, start + 1, None]


def test_idle_server_skips_heartbeats_unless_a_client_wants_them(buffer: ServerEventBuffer, clock: Clock) -> None:
    def recorded(round: int, *entries: Entry) -> int:
        before = buffer.last
        buffer.acts[SEND](Append(1, "n1", "n2", 1, 1, [*entries], commit=1, round=round))
        buffer.acts[DELIVER](AppendReply(1, "n2", "n1", ok=True, index=1, round=round))
        return buffer.last - before

    buffer.follow(ignore_wakeup, heartbeats=False)
    assert recorded(1) == 0
    assert recorded(1, Entry(1, NOOP)) == recorded(2) == 2
    clock.now_s += 2 * server_event_buffer.IDLE_S
    late_reply = buffer.last + 1
    buffer.acts[DELIVER](AppendReply(1, "n3", "n1", ok=True, index=1, round=2))
    assert buffer.last == late_reply
    assert [round for round in range(3, 42) if recorded(round)] == [10, 20, 30, 40]
    buffer.follow(lambda: None)
    assert recorded(42) == 2


def test_deeply_nested_query_is_reported_as_a_gap(buffer: ServerEventBuffer) -> None:
    query: tuple[object, ...] = ()
    for _ in range(10_000):
        query = (query,)
    buffer.follow(ignore_wakeup)
    before = buffer.last
    buffer.acts[REQUEST]((1, Query(query)))
    commit(buffer, 7)
    assert indexes(buffer, buffer.last - 1) == [7]
    with pytest.raises(EventsMissed):
        buffer.since(before)


def test_lone_surrogate_is_replaced(buffer: ServerEventBuffer) -> None:
    buffer.follow(ignore_wakeup)
    buffer.acts[REQUEST]((1, Query(("get", "é\ud800"))))
    ((_, line),) = buffer.since(buffer.last - 1)
    assert json.loads(line)["fields"][1]["query"] == ["get", "é?"]
