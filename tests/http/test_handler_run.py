"""A handler's steps run as callbacks, but stay as isolated and as cancelable as they would be in the request's task."""

import asyncio
import gc
import weakref

import pytest

from raftsim.http import routes
from raftsim.http.handler_run import HandlerRun
from raftsim.http.node_requests import Attempt, computed, node_handler
from raftsim.http.request_response import text_response
from raftsim.network import turn_budget
from raftsim.server.requests import STOPPED, Command, Query
from tests.http.fakes import Client, exchange, ok, unknown
from tests.polling import eventually

GET = b"GET /made HTTP/1.1\r\nHost: x\r\n\r\n"
READ, WRITE = Query(("read",)), Command(b"write")


@pytest.fixture(autouse=True, params=["alone", "burst"])
async def mode(request, server):
    """A second connection makes the server handle requests in bursts."""
    others = [await Client.connect(server.port)] if request.param == "burst" else []
    await eventually(lambda: server.connections == len(others))
    yield
    for client in others:
        await client.close()


@pytest.fixture
def route(monkeypatch):
    return lambda handler: monkeypatch.setitem(routes._GUARDED_EXACT, "/made", node_handler(handler))


@pytest.fixture
def outcomes(route):
    """The outcomes that a handler has received for a read, and then for a write."""
    received = []

    @route
    def read_and_write(*_):
        received.append((yield Attempt(READ)))
        received.append((yield Attempt(WRITE)))
        return text_response(200, "done")

    return received


@pytest.fixture
async def waiting_client(server, agent, outcomes):  # noqa: ARG001
    """A client whose read is waiting for the node."""
    agent.held = True
    client = await Client.connect(server.port)
    client.send(GET)
    await agent.was_asked()
    yield client
    await client.close()


async def test_handler_does_not_resume_inside_the_node(agent, outcomes, waiting_client):
    agent.release()
    assert (outcomes, agent.asked) == ([], [READ])
    assert (await waiting_client.reply()).body == b"done"


async def test_repeated_outcome_is_not_taken_for_the_next_request(agent, outcomes, waiting_client):
    agent.waiting[0](ok("read"))
    await eventually(lambda: agent.asked == [READ, WRITE])
    agent.waiting[0](unknown(STOPPED))
    agent.waiting[1](ok("written"))
    await waiting_client.reply()
    assert outcomes == [ok("read"), ok("written")]


@pytest.mark.usefixtures("waiting_client")
@pytest.mark.parametrize("is_queued", [False, True])
async def test_handler_stops_when_its_connection_is_lost(server, agent, outcomes, is_queued):
    server.abort()
    if not is_queued:
        await eventually(lambda: server.connections == 0)
    agent.release()
    await eventually(lambda: server.connections == 0 and not server._responder._budget._queue)
    assert (outcomes, agent.asked) == ([], [READ])


@pytest.mark.parametrize("mode", ["burst"], indirect=True)
async def test_abandoned_request_is_removed_from_the_queue(server, monkeypatch, agent, waiting_client):  # noqa: ARG001
    monkeypatch.setattr(turn_budget, "BUDGET_S", 0.0)  # Nothing leaves the queue by running.
    agent.release()
    queue = server._responder._budget._queue
    assert queue
    server.abort()
    await eventually(lambda: not queue)


@pytest.mark.parametrize("mode", ["alone"], indirect=True)
async def test_response_is_sent_before_an_abort_that_follows_its_outcome(server, agent, waiting_client):
    """This is how a simulated server stops gracefully."""
    agent.release()
    asyncio.get_running_loop().call_soon(server.abort)
    assert (await waiting_client.reply()).body == b"done"


async def test_failing_handler_does_not_affect_its_batch(server, agent, route, caplog):
    @route
    def divide(request, _):
        yield READ
        return text_response(200, str(6 // int(request.raw_query)))

    agent.held = True
    replies = asyncio.gather(*(exchange(server.port, f"GET /made?{divisor}") for divisor in (2, 0, 3)))
    await eventually(lambda: len(agent.waiting) == 3)
    agent.release()
    first, failed, last = await replies
    assert (first.body, failed.status, last.body) == (b"3", "HTTP/1.1 500 Internal Server Error", b"2")
    assert "ZeroDivisionError" in caplog.text


async def test_handler_can_query_the_node_after_a_computation(server, agent, route):
    def work():
        yield
        return "computed"

    @route
    def compute(*_):
        yield READ
        text = yield from computed(work())
        yield WRITE
        return text_response(200, text)

    assert (await exchange(server.port, "GET /made")).body == b"computed"
    assert agent.asked == [READ, WRITE]


@pytest.mark.usefixtures("outcomes")
async def test_finished_run_is_freed_without_the_garbage_collector(server, monkeypatch):
    runs = []
    advance = HandlerRun._advance

    def recording(run):
        runs.append(weakref.ref(run))
        advance(run)

    monkeypatch.setattr(HandlerRun, "_advance", recording)
    gc.disable()  # A server collects rarely, so a cycle would keep thousands of request bodies in memory.
    try:
        await exchange(server.port, "GET /made")
        assert {run() for run in runs} == {None}
    finally:
        gc.enable()
