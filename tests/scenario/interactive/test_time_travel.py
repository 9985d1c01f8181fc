"""Time travel: a simulated cluster's history is replayed exactly, and later events are undone."""

import json
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

import pytest

from raftsim.base.errors import Refused
from raftsim.scenario.interactive import input_log
from raftsim.scenario.interactive.http_ports import HttpPorts
from raftsim.scenario.interactive.time_travel import RewindableCluster
from raftsim.scenario.language.python_scenario import program
from tests.polling import wait_until
from tests.scenario.interactive.serving import PATIENCE_S, events, remembered


@pytest.fixture
def served() -> Iterator[tuple[RewindableCluster, HttpPorts]]:
    with remembered() as served:
        yield served


@pytest.fixture
def history(served: tuple[RewindableCluster, HttpPorts]) -> RewindableCluster:
    return served[0]


def request(ports: HttpPorts, method: str, path: str, body: str | None = None) -> Any:
    with closing(HTTPConnection(ports.address("n1"), timeout=PATIENCE_S)) as client:
        client.request(method, path, body)
        return json.loads(client.getresponse().read())


def write(ports: HttpPorts, path: str) -> None:
    request(ports, "PUT", f"/v1/var/{path}", json.dumps({"Path": path, "Items": {"a": "b"}}))


def last(lines: list[str]) -> tuple[float, int]:
    """Return the position of a trace's last event, in the form that the web UI uses."""
    times = [json.loads(line)["time"] for line in lines]
    return times[-1], times.count(times[-1])


def test_cluster_resumes_after_rewind(served: tuple[RewindableCluster, HttpPorts]) -> None:
    history, ports = served
    write(ports, "before")
    assert history.do({"join": 1}).result(PATIENCE_S) == "added n4"
    history.pace.set(0)
    position = last(before := events(history))
    address = ports.address("n1")
    history.pace.set(1)
    with closing(HTTPConnection(address, timeout=PATIENCE_S)) as client:
        client.request("GET", "/v1/event/stream?topic=Variable")
        stream = client.getresponse()
        write(ports, "after")
        assert history.do({"crash": "n4"}).result(PATIENCE_S) == "killed n4"
        assert " s and 1 action" in history.go_back(*position).result(PATIENCE_S)
        assert b"after" in stream.read(), "the rewind closes the stream"
    again = events(history)
    assert again[: len(before)] == before
    assert last(again)[0] == position[0], "the rewind stops at the end of that event's turn"
    assert history.script.endswith("  - join: 1\n  - run: 1s\n")
    assert ports.address("n1") == address
    history.pace.set(1)
    assert [found["Path"] for found in request(ports, "GET", "/v1/vars")] == ["before"]


def test_undo_and_rewind_with_a_new_seed(history: RewindableCluster) -> None:
    with pytest.raises(Refused, match="nothing to undo"):
        history.undo().result(PATIENCE_S)
    history.do({"put": 1}).result(PATIENCE_S)
    history.do({"crash": "leader"}).result(PATIENCE_S)
    first = events(history)
    assert " s and 1 action" in history.undo().result(PATIENCE_S)
    position = last(before := events(history))
    assert before == first[: len(before)]
    found = set()
    for otherwise in (False, False, True, True):
        history.go_back(*position, otherwise=otherwise).result(PATIENCE_S)
        history.do({"crash": "leader"}).result(PATIENCE_S)
        history.pace.set(10)
        wait_until(lambda: len(events(history)) > len(before) + 30)
        found.add(tuple(events(history)[: len(before) + 30]))
    assert len(found) == 3, "the first two are the same"


def test_rewind_beyond_the_input_log_is_rejected(history: RewindableCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    history.do({"put": 1}).result(PATIENCE_S)
    position = last(events(history))
    monkeypatch.setattr(input_log, "MAX_EVENTS", 1)
    history.do({"put": 1}).result(PATIENCE_S)
    with pytest.raises(Refused, match=r"too long.* \d s"):
        history.undo().result(PATIENCE_S)
    history.go_back(*position).result(PATIENCE_S)
    with pytest.raises(Refused, match="no longer available"):
        history.go_back(1e9, 1).result(PATIENCE_S)


def test_python_scenario_is_served_and_replayed() -> None:
    """A Python scenario blocks the turn while it waits."""
    waiting = program("def scenario(c):\n    while c.status('n3'):\n        c.run('50ms')\n", "waiting.py")
    with remembered(waiting) as (history, ports):
        write(ports, "before")
        before = events(history)
        assert history.do({"put": 1}).result(PATIENCE_S) == "put 1 via any  1 write: 1 acknowledged"
        assert " s and 1 action" in history.undo().result(PATIENCE_S)
        assert events(history)[: len(before)] == before
        history.pace.set(1)
        assert [found["Path"] for found in request(ports, "GET", "/v1/vars")] == ["before"]
        history.do({"crash": "n3"}).result(PATIENCE_S)
