"""Tests for following a simulation from the start and from a later point."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from raftsim.trace import recent_events
from raftsim.trace.events import DELIVER, SEND, START, Event
from raftsim.trace.file import Header
from raftsim.trace.simulation_buffer import SimulationBuffer

HEADER = Header("", "", 1, {"n1": "a"}, "")


def take(lines: Iterator[list[str]], count: int) -> list[dict[str, Any]]:
    """Return at least the next `count` events."""
    found: list[dict[str, Any]] = []
    while len(found) < count:
        found += map(json.loads, next(lines))
    return found


def test_late_subscriber_starts_at_oldest_retained_chapter(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(recent_events, "CHAPTER_S", 2.0)
    monkeypatch.setattr(recent_events, "RETENTION_S", 2.0)
    buffer = SimulationBuffer(HEADER, lambda: [Event(9.0, "n1", START, ["so far"])], lambda: {"ordering": 0.0})
    first = buffer.follow()
    assert take(first, 1)[0]["servers"] == {"n1": "a"}
    for time in range(10):
        buffer(Event(float(time), "n1", SEND, message := [time]))
        buffer.turn()
        buffer(Event(time + 0.5, "n2", DELIVER, message))
        buffer.turn()
    seen = take(first, 20)
    assert [event["seq"] for event in seen] == [*range(1, 21)]
    assert [event["cause"] for event in seen[1::2]] == [*range(1, 21, 2)]
    assert [event["fields"] for event in seen[::2]] == [[time] for time in range(10)]

    buffer.end("violated", "why")
    assert take(first, 1) == [
        {"events": 20, "digest": "", "verdict": "violated", "reason": "why", "judged": {"ordering": 0.0}}
    ]
    buffer(Event(10.0, "n1", START, []))
    assert next(first) == [], "no events follow the closing line"

    late = take(buffer.follow(), 4)
    assert [event.get("fields") for event in late[:4]] == [None, ["so far"], [6], [7]]
    assert [event["seq"] for event in late[1:]] == [*range(1, len(late))]
    assert [event["cause"] for event in late[1:5]] == [None, None, None, 3]


def test_large_events_are_evicted_sooner(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(recent_events, "CHAPTER_BYTES", 100)
    monkeypatch.setattr(recent_events, "MAX_BYTES", 1000)
    buffer = SimulationBuffer(HEADER, list, dict)
    for number in range(100):
        buffer(Event(0.0, "n1", START, [f"{number:050}"]))
        buffer.turn()
    kept = take(buffer.follow(), 5)[1:]
    assert 80 < int(kept[0]["fields"][0]) < 95
