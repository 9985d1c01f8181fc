"""Long-running user steps: the cluster keeps running, the clock stays controllable, and the run can be replayed."""

import json
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

import pytest

from raftsim.base.errors import Refused
from raftsim.raft.messages import Message
from raftsim.scenario.interactive.simulated_steps import GONE, MAX_WAITING
from raftsim.scenario.interactive.time_travel import RewindableCluster
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.server.faults.delays import Uniform
from raftsim.server.faults.link_model import NetworkModel
from raftsim.trace.event_json import plain
from tests.scenario.interactive.serving import PATIENCE_S, THREE, events, served, with_leader
from tests.scenario.interactive.test_http_ports import send_request

ROUNDING_S = 1e-9


@pytest.fixture
def history() -> Iterator[RewindableCluster]:
    with closing(paused_cluster()) as history:
        yield history


def paused_cluster() -> RewindableCluster:
    """Return a paused cluster that has a leader. Time passes only when the test advances it."""
    history = RewindableCluster(scenario_from_head(THREE, ""), 1)
    history.pace.set(0)
    while history.present.target.leader() is None:
        if history.pace.is_paused:
            history.pace.step()  # step to the next event, so that inputs arrive at the same time in every run
        history.turn()
    return history


def pass_time(history: RewindableCluster, seconds: float) -> None:
    target = history.present.target
    end = target.now() + seconds
    history.pace.step(seconds)
    while target.now() < end - ROUNDING_S:
        history.turn()


def result(history: RewindableCluster, future: Future[str]) -> str:
    while not future.done():
        history.turn()
    return future.result()


def start_step(history: RewindableCluster, step: dict[str, Any]) -> Future[str]:
    """Start a step immediately, before any time passes."""
    future = history.do(step)
    history.turn()
    return future


def start_blocked_write(history: RewindableCluster) -> Future[str]:
    """Kill the followers, and start a write that blocks waiting for a majority."""
    leader = history.present.target.leader()
    for name in history.present.target.names:
        if name != leader:
            assert result(history, history.do({"crash": name})) == f"killed {name}"
    return start_step(history, {"put": 1})


def test_pause_and_undo_work_while_a_write_waits(history: RewindableCluster) -> None:
    written = start_blocked_write(history)
    pass_time(history, 0.25)
    before, now = events(history), history.present.target.now()
    for _ in range(5):
        history.turn()
    assert (events(history), history.present.target.now(), written.done()) == (before, now, False)
    pass_time(history, 0.25)
    assert len(events(history)) > len(before), "the servers keep running"
    restarted = start_step(history, {"restart": "down"})
    assert not restarted.done(), "it waits for the write"
    assert "undoing 0.500 s and 1 action" in result(history, history.undo())
    for future in (written, restarted):
        with pytest.raises(Refused, match=GONE):
            future.result(0)
    assert len(history.present.target.world.alive) == 2
    assert events(history) == before[: len(events(history))]
    again = start_step(history, {"put": 1})
    pass_time(history, 1)
    assert again.result(0) == "put 1 via any  1 write: 1 acknowledged"


def test_write_fails_when_its_leader_steps_down(history: RewindableCluster) -> None:
    written = start_blocked_write(history)
    pass_time(history, 30)
    with pytest.raises(Refused, match="put 1: 1 write: 1 unknown"):
        written.result(0)
    assert result(history, history.do({"crash": "n1"})) == "killed n1", "the next step still runs"


def test_trace_is_independent_of_time_slice_length(history: RewindableCluster) -> None:
    def write(history: RewindableCluster, part_s: float) -> list[str]:
        written = start_blocked_write(history)
        for _ in range(round(4 / part_s)):
            pass_time(history, part_s)
        assert written.done()
        return events(history)

    whole = write(history, 4.0)
    with closing(paused_cluster()) as other:
        parts = write(other, 0.125)
    count = min(len(whole), len(parts))  # the end of the last slice is subject to rounding
    assert count > len(whole) - 10
    assert parts[:count] == whole[:count]


def test_long_running_steps_are_replayed(history: RewindableCluster) -> None:
    """After a rewind to the middle of a step, the step continues from that point."""
    joined, written = start_step(history, {"join": 1}), history.do({"put": 20})
    pass_time(history, 0.01)
    assert not joined.done()
    middle = json.loads(events(history)[-1])["time"]
    pass_time(history, 5)
    assert [future.result(0) for future in (joined, written)] == [
        "added n4",
        "put 20 via any  20 writes: 20 acknowledged",
    ]
    whole = events(history)
    assert result(history, history.do({"crash": "n4"})) == "killed n4"
    result(history, history.undo())
    assert events(history) == whole
    result(history, history.go_back(middle, 1))
    assert events(history) == whole[: len(events(history))]
    assert history.script == ""
    pass_time(history, 1)
    assert "  - join: 1\n" in history.script


def test_manual_steps() -> None:
    with served() as (cluster, ports):
        gone = next(name for name in cluster.target.names if name != cluster.target.leader())
        cluster.pace.set(0)
        assert cluster.step_runner.do({"crash": gone}).result(PATIENCE_S) == f"killed {gone}", "a crash takes no time"
        written = cluster.step_runner.do({"put": 1})
        with pytest.raises(TimeoutError):
            written.result(0.1)
        cluster.pace.set(1)
        assert written.result(PATIENCE_S) == "put 1 via any  1 write: 1 acknowledged"
        with pytest.raises(Refused, match="unknown server 'n9'"):
            cluster.step_runner.do({"crash": "n9"}).result(PATIENCE_S)
        assert cluster.step_runner.do({"join": 1}).result(PATIENCE_S) == "added n4"
        with send_request(ports, "n4", "/v1/status/leader"):
            pass
        assert f"\n  - crash: {gone}\n  - put: 1\n" in cluster.step_runner.script


def test_manual_steps_do_not_require_a_token() -> None:
    with served(acl=True) as (cluster, ports):
        successor = next(name for name in cluster.target.names if name != cluster.target.leader())
        assert (
            cluster.step_runner.do({"transfer": successor}).result(PATIENCE_S)
            == f"transferred leadership to {successor}"
        )
        with closing(HTTPConnection("127.0.0.1", ports.numbers[successor], timeout=PATIENCE_S)) as client:
            client.request("GET", "/v1/operator/raft/configuration")
            assert client.getresponse().status == 403


def test_in_flight_message_can_be_intercepted() -> None:
    with with_leader() as (cluster, _):
        target, network = cluster.target, cluster.target.world.network
        src, dst = (target.leader() or "", next(name for name in target.names if name != target.leader()))
        target.world.link(src, dst, NetworkModel(delay=Uniform(0.25, 0.25)))

        def in_flight() -> list[Message]:
            return [message for message, _ in network.in_flight() if message.dst == target.ids[dst]]

        def catch(message: Message, fate: Any, **more: float) -> str:
            cluster.pace.set(0)
            reply = cluster.step_runner.do({"catch": plain(message), "fate": fate, **more})
            cluster.turn()
            cluster.pace.set(1)
            return reply.result(0)

        assert target.wait(lambda: len(in_flight()) == 3, PATIENCE_S)
        first, second, third = in_flight()
        message = catch(second, "drop")
        assert f"{src} to {dst}" in message
        assert "dropped" in message
        assert in_flight() == [first, third]
        with pytest.raises(Refused, match="no longer in flight"):
            catch(second, "hold")
        with pytest.raises(Refused, match="'fate' must be one of hold, drop, deliver, duplicate, delay"):
            catch(first, ["drop"])
        assert "held as m2" in catch(first, "hold")
        assert [message for _, message in network.holds[0].held] == [first]
        assert cluster.step_runner.holds["m2"]["catch"] == plain(first)
        assert catch(third, "duplicate").endswith("will arrive twice")
        before = network.delivered
        target.wait(lambda: False, 0)
        assert (network.delivered - before, in_flight()) == (2, [])
        assert target.wait(lambda: len(in_flight()) == 1, PATIENCE_S)
        (late,) = in_flight()
        with pytest.raises(Refused, match="at most 60,000 ms"):
            catch(late, "delay", by_ms=60_001)
        due = target.now() + 0.02
        assert "held as m4" in catch(late, "delay", by_ms=20)
        assert target.wait(lambda: "m4" not in cluster.step_runner.holds, 0.03)
        assert target.now() == pytest.approx(due)
        assert "  - deliver: m4\n" in cluster.step_runner.script


def test_step_queue_is_bounded() -> None:
    with with_leader() as (cluster, _):
        for _ in range(MAX_WAITING):
            cluster.step_runner.do({"put": 1})
        with pytest.raises(Refused, match=f"{MAX_WAITING} steps are already queued"):
            cluster.step_runner.do({"put": 1}).result(0)
