"""Tests for a live server's event buffer, and for merging several servers' events into one trace."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable

import pytest

from raftsim.raft.log import NOOP, Entry
from raftsim.raft.messages import Append, AppendReply
from raftsim.raft.output import Committed, RoleChanged
from raftsim.server.requests import Command, Relay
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
def told(clock: Clock) -> ServerEventBuffer:
    return ServerEventBuffer("n1", clock)


def nobody() -> None: ...


def commit(told: ServerEventBuffer, index: int) -> None:
    told.acts[COMMIT](Committed(index, "leader", 1))


def indexes(told: ServerEventBuffer, since: int) -> list[int]:
    return [json.loads(line)["fields"]["index"] for _, line in told.since(since)]


def test_nothing_is_stored_without_clients(told: ServerEventBuffer) -> None:
    commit(told, 1)
    assert told.last == 0
    told.follow(nobody)
    with pytest.raises(EventsMissed):
        told.since(0)
    assert told.since(told.last) == []


def test_a_client_that_reconnects_in_time_misses_nothing(told: ServerEventBuffer, clock: Clock) -> None:
    told.follow(nobody)
    commit(told, 1)
    seen = told.last
    told.leave(nobody)
    commit(told, 2)
    clock.now_s += server_event_buffer.LINGER_S - 1
    told.follow(nobody)
    commit(told, 3)
    assert indexes(told, seen) == [2, 3]
    told.leave(nobody)
    clock.now_s += server_event_buffer.LINGER_S + 1
    commit(told, 4)
    told.follow(nobody)
    with pytest.raises(EventsMissed):
        told.since(seen)


def test_a_slow_client_is_notified_of_missed_events(told: ServerEventBuffer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(server_event_buffer, "MAX_RECORDS", 3)
    woken: list[int] = []
    wake: Callable[[], None] = lambda: woken.append(told.last)  # noqa: E731
    told.follow(wake)
    begin = told.last
    for index in range(5):
        commit(told, index)
    assert woken == [begin + 1, begin + 2, begin + 3, begin + 4, begin + 5]
    assert indexes(told, begin + 2) == [2, 3, 4]
    with pytest.raises(EventsMissed):
        told.since(begin + 1)


def test_a_busy_server_skips_only_messages(told: ServerEventBuffer, clock: Clock) -> None:
    told.follow(nobody)
    begin = told.last
    for _ in range(server_event_buffer.MAX_MESSAGES_PER_S + 10):
        told.acts[SEND](Append(1, "n1", "n2", 0, 0))
    commit(told, 1)
    clock.now_s += 1
    told.acts[SEND](Append(1, "n1", "n2", 0, 0))
    kinds = Counter(json.loads(line)["kind"] for _, line in told.since(begin))
    assert kinds == {SEND: server_event_buffer.MAX_MESSAGES_PER_S + 1, COMMIT: 1}


def test_events_in_the_same_turn_have_a_cause(told: ServerEventBuffer, clock: Clock) -> None:
    told.follow(nobody)
    begin = told.last
    told.acts[DELIVER](AppendReply(1, "n2", "n1", ok=True, index=3))
    for index in (3, 4, 5):  # on a slow machine a turn can be long, but not a single step of it
        clock.now_s += server_event_buffer.TURN_S * 0.9
        commit(told, index)
    clock.now_s += 0.5
    told.acts[ROLE](RoleChanged("follower", 1, None))  # caused by a timer
    told.acts[SYNCED](7)
    causes = [json.loads(line)["cause"] for _, line in told.since(begin)]
    assert causes == [None, begin + 1, begin + 1, begin + 1, None, None]


def test_a_relayed_request_is_caused_by_its_message(told: ServerEventBuffer, clock: Clock) -> None:
    told.follow(nobody)
    begin, command = told.last, Command(b"put")
    told.acts[DELIVER](Relay("n2", "n1", 7, command))
    clock.now_s += server_event_buffer.TURN_S * 2
    told.acts[REQUEST]((1, command))
    told.acts[REQUEST]((2, Command(b"put")))  # from its own client
    assert [json.loads(line)["cause"] for _, line in told.since(begin)] == [None, begin + 1, None]


def test_an_idle_server_skips_heartbeats_unless_a_client_wants_them(told: ServerEventBuffer, clock: Clock) -> None:
    def recorded(*entries: Entry) -> int:
        before = told.last
        told.acts[SEND](Append(1, "n1", "n2", 1, 1, [*entries], commit=1, round=1))
        told.acts[DELIVER](AppendReply(1, "n2", "n1", ok=True, index=1))
        return told.last - before

    told.follow(nobody, heartbeats=False)
    assert recorded() == 0
    assert recorded(Entry(1, NOOP)) == recorded() == 2
    clock.now_s += 2 * server_event_buffer.IDLE_S
    assert recorded() == 0
    told.follow(lambda: None)
    assert recorded() == 2
