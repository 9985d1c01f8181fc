"""The counts that an agent keeps outside its node match their sources, while faults break its connections."""

from collections import Counter
from random import Random

from raftsim.agent.output_queue import OutputQueue
from raftsim.bughunt.agent_swarm.agent_run import execute
from raftsim.http.http_server import HttpServer
from raftsim.network.inbound_connection import Listener
from raftsim.network.peer_link import Link
from raftsim.replicated import decoded_calls
from tests.bughunt.agent_swarm.plans import fault, plan_of

RECOUNTS = {
    HttpServer: lambda server: (server._per_client, Counter(each.address for each in server._open.values())),
    Listener: lambda listener: (listener._addresses, Counter(each.remote for each in listener._open)),
    Link: lambda link: (link._queued_bytes, sum(map(len, link._queue))),
}


def test_connections_and_queued_frames(monkeypatch):
    owners, wrong, used = [], [], set()

    def tracked(initialize):
        def __init__(owner, *arguments, **keywords):  # noqa: N807
            initialize(owner, *arguments, **keywords)
            owners.append(owner)

        return __init__

    def recount(_event):
        for owner in owners:
            cached, actual = RECOUNTS[type(owner)](owner)
            if cached != actual:
                wrong.append((owner, cached, actual))
            if actual:
                used.add(type(owner))

    for kind in RECOUNTS:
        monkeypatch.setattr(kind, "__init__", tracked(kind.__init__))
    users = [(0, "user", {"kind": kind, "interval_s": 0.5, "lifetime": 1}) for kind in ("client", "http")]
    faults = fault(2, "reset_connections", "leader"), fault(3, "power_off", "leader", 1)
    assert execute(plan_of(*users, *faults), [recount]).verdict == "pass"
    assert (wrong, used) == ([], set(RECOUNTS))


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
