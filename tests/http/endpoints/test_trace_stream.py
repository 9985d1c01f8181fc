"""/v1/raftsim/events: trace records as server-sent events."""

import json
from typing import Any

from raftsim.http.endpoints import trace_stream
from raftsim.http.request_response import Streamed, make_request
from raftsim.raft.output import Committed
from raftsim.trace.events import COMMIT
from raftsim.trace.file import SCHEMA
from tests.http.fakes import ADDRESSES, FakeAgent


def follow_trace(agent: FakeAgent, last: str = "") -> Streamed:
    return trace_stream.trace_stream(make_request("GET", "/v1/raftsim/events", headers={"last-event-id": last}), agent)


async def events(answer: Streamed) -> list[dict[str, str]]:
    """The next events that are sent together."""
    text = (await anext(answer.chunks)).decode()
    return [dict(line.split(": ", 1) for line in event.splitlines()) for event in text.split("\n\n") if event]


def commit(agent: FakeAgent, index: int) -> None:
    agent.tape.acts[COMMIT](Committed(index, "leader", 3))


async def test_stream_starts_with_state_and_resumes_from_last_event_id(agent: FakeAgent) -> None:
    answer = follow_trace(agent)
    assert answer.headers["Content-Type"] == "text/event-stream"
    [begin] = await events(answer)
    header: dict[str, Any] = json.loads(begin["data"])
    assert (begin["event"], header["schema"], header["servers"]) == ("begin", SCHEMA, {"n1": ADDRESSES[0]})
    assert [found["fields"]["index"] for found in header["events"]] == [17]
    commit(agent, 18)
    commit(agent, 19)
    found = await events(answer)
    assert [json.loads(one["data"])["fields"]["index"] for one in found] == [18, 19]
    assert [json.loads(one["data"])["seq"] for one in found] == [int(one["id"]) for one in found]
    await answer.chunks.aclose()

    commit(agent, 20)  # while no client is connected
    again = follow_trace(agent, found[0]["id"])
    assert [json.loads(one["data"])["fields"]["index"] for one in await events(again)] == [19, 20]
    await again.chunks.aclose()


async def test_unknown_last_event_id_restarts_stream(agent: FakeAgent) -> None:
    for last in ("99", "x", "-1", "\u0661", "9" * 400):
        answer = follow_trace(agent, last)
        assert [event["event"] for event in await events(answer)] == ["begin"]
        await answer.chunks.aclose()


async def test_idle_stream_sends_heartbeat(agent: FakeAgent, monkeypatch: Any) -> None:
    monkeypatch.setattr(trace_stream, "TRACE_HEARTBEAT_S", 0.01)
    answer = follow_trace(agent)
    await events(answer)
    assert await anext(answer.chunks) == trace_stream.TRACE_HEARTBEAT
    await answer.chunks.aclose()
