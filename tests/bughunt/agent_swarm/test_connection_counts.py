"""The counts that an agent keeps outside its node match their sources, while faults break its connections."""

import logging
from contextlib import AsyncExitStack
from random import Random

import pytest

from raftsim.agent.gossip_port import GossipPort
from raftsim.agent.log_followers import LogFollower
from raftsim.agent.output_queue import OutputQueue
from raftsim.bughunt.agent_swarm.agent_run import execute
from raftsim.http.background_work import BackgroundWork
from raftsim.http.http_server import HttpServer
from raftsim.network.acceptor import ListeningPort
from raftsim.network.inbound_connection import Listener
from raftsim.network.peer_link import Link
from raftsim.raft.output import Committed
from raftsim.replicated import decoded_calls
from raftsim.trace import server_event_buffer
from raftsim.trace.events import COMMIT
from tests.bughunt.agent_swarm.plans import fault, passes, plan_of

PLAN = plan_of(
    *((0, "user", {"kind": kind, "interval_s": 0.2, "lifetime": 1}) for kind in ("client", "http")),
    (2, "back_up", {"stale": False}),
    fault(3, "reset_connections", "leader"),
    fault(4, "power_off", "follower", 1),
)


# Servers join through their gossip ports, and another region's server forwards a user's writes.
RELAYING = plan_of(
    (0, "user", {"kind": "remote", "interval_s": 0.2, "lifetime": 0}),
    (2, "grow", {"count": 1}),
    fault(3, "reset_connections", "leader"),
    fault(4, "power_off", "follower", 1),
    bootstrap="serf",
)


@pytest.mark.parametrize("plan", [PLAN, RELAYING])
def test_counts_are_right_at_every_sync(plan, monkeypatch):
    monkeypatch.setattr("raftsim.storm.cached_counts._INTERVAL", 1)
    passes(plan)


@pytest.mark.parametrize(
    ("owner", "method", "leak", "noun"),
    [
        (HttpServer, "_on_lost", lambda self, each: self._per_client.update([each.address]), "HTTP connections from"),
        (Listener, "lost", lambda self, each: self._addresses.update([each.remote]), "RPC connections from"),
        (Link, "flush", lambda self: setattr(self, "_queued_bytes", 1), "bytes queued"),
        (ListeningPort, "_release", lambda self, _: setattr(self._share, "open", self._share.open + 1), "files for"),
        (BackgroundWork, "file", lambda self: setattr(self, "_free_slots", self._free_slots - 1), "1 transfers"),
    ],
)
def test_swarm_finds_a_leak(owner, method, leak, noun, monkeypatch):
    original = getattr(owner, method)

    def leaking(*arguments):
        result = original(*arguments)
        leak(*arguments)
        return result

    monkeypatch.setattr(owner, method, leaking)
    text = execute(PLAN).text
    assert noun in text
    assert text.endswith("(rule: cached counts)")


def test_swarm_finds_a_leaked_gossip_file(monkeypatch):
    connect = GossipPort._connect

    def leaking(port):
        port._acceptor.budget.gossip.open += 1
        return connect(port)

    monkeypatch.setattr(GossipPort, "_connect", leaking)
    assert "files for gossip connections" in execute(RELAYING).text


def test_swarm_finds_a_forwarded_request_that_keeps_its_file(monkeypatch):
    blocks = []

    class Forgetful(AsyncExitStack):
        def enter_context(self, block):
            blocks.append(block)
            return block.__enter__()

    monkeypatch.setattr("raftsim.http.region_client.AsyncExitStack", Forgetful)
    assert "files for forwarded requests" in execute(RELAYING).text


def test_decoded_calls(monkeypatch):
    monkeypatch.setattr(decoded_calls, "_MAX_BYTES", 20)
    calls, rng = decoded_calls.DecodedCalls(), Random(0)
    for _ in range(300):
        calls.add(bytes(rng.randrange(10)), {}, is_committed=False)
        calls.take(bytes(rng.randrange(20)))
        assert calls._bytes == sum(map(len, calls._calls))


def test_queued_output(monkeypatch):
    monkeypatch.setattr("raftsim.agent.output_queue.MAX_QUEUED_BYTES", 20)
    queue = OutputQueue(lambda _: None, lambda _: b"")
    with queue._changed:  # This keeps the thread from emptying the queue.
        for size in range(12):
            queue.put(bytes(size))
            assert queue._size == sum(map(len, queue._messages))
    assert queue.wait_until_empty(60)
    assert queue._size == 0
    queue.close()


def test_streamed_log(monkeypatch):
    monkeypatch.setattr("raftsim.agent.log_followers.MAX_WAITING_BYTES", 20)
    follower, rng = LogFollower(logging.INFO, logging.Formatter(), lambda _: None), Random(0)
    for _ in range(100):
        follower.put(bytes(rng.randrange(10)))
        if rng.random() < 0.2:
            follower.take()
        assert follower._size == sum(map(len, follower._lines))


def test_streamed_events(monkeypatch):
    monkeypatch.setattr(server_event_buffer, "MAX_BYTES", 1000)
    now, rng = 1.0, Random(0)
    buffer = server_event_buffer.ServerEventBuffer("n1", lambda: now)
    for index in range(300):
        if index % 50 == 0:  # The last client leaves, and the buffer expires.
            buffer.leave(int)
            now += 2 * server_event_buffer.LINGER_S
            buffer.follow(int)
        buffer.acts[COMMIT](Committed(rng.getrandbits(index % 60), "leader", 1))
        assert 0 < buffer._bytes == sum(len(line) for _, line in buffer._ring)
