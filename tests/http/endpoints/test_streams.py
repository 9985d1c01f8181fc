"""The event stream and the log monitor, which share their fixtures and contract table."""

import asyncio
import base64
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import pytest

from raftsim.http.endpoints import event_stream, log_monitor
from raftsim.http.http_server import HttpServer
from raftsim.http.request_response import Computation, Streamed, make_request
from raftsim.machine.acl_permissions import EVERYTHING, Access
from raftsim.machine.acl_policy import read_rules
from raftsim.machine.base import Change, run_to_completion
from raftsim.server.change_events import MAX_BATCHES
from tests.http.contract import REFUSED, TEXT, Case, check, names
from tests.http.fakes import ADDRESSES, NOW_NS, Client, FakeAgent, Reply, member_of, status_of
from tests.polling import eventually

MONITOR, EVENTS = "GET /v1/agent/monitor", "GET /v1/event/stream"
ATOI = "Unable to parse index: strconv.Atoi: parsing "
TOPIC = "Invalid topic query: error parsing topics: Invalid key value pair for topic, topic: "
OPTION = "Unknown option for "


def text(request: str, status: int, body: str) -> Case:
    return Case(request, status, body, TEXT)


CASES = [
    text(f"{MONITOR}?log_level=unknown", 400, "Unknown log level: unknown"),
    text(f"{MONITOR}?log_level=off", 400, "Unknown log level: off"),
    text(f"{MONITOR}?log_json=no", 400, f'{OPTION}log json: strconv.ParseBool: parsing "no": invalid syntax'),
    text(f"{MONITOR}?plain=x", 400, f'{OPTION}plain: strconv.ParseBool: parsing "x": invalid syntax'),
    text(
        f"{MONITOR}?log_include_location=maybe",
        400,
        f'{OPTION}log_include_location: strconv.ParseBool: parsing "maybe": invalid syntax',
    ),
    text(f"{MONITOR}?server_id=nope", 400, "unknown Nomad server nope"),
    text(f"{MONITOR}?server_id=n9.global", 400, "unknown Nomad server n9.global"),
    text(f"{MONITOR}?node_id=x&server_id=y", 400, "Cannot target node and server simultaneously"),
    text(f"{MONITOR}?node_id=x", 400, "Unknown node x"),
    Case(
        f"{MONITOR}?server_id=n2.global",
        500,
        f"rpc error: failed to get conn: dial tcp {ADDRESSES[1]}: connect: connection refused",
        REFUSED,
    ),
    text("POST /v1/event/stream", 405, "Invalid method"),
    text(f"{EVENTS}?index=x", 400, f'{ATOI}"x": invalid syntax'),
    text(f"{EVENTS}?index=--1", 400, f'{ATOI}"--1": invalid syntax'),
    text(f"{EVENTS}?index=9223372036854775808", 400, f'{ATOI}"9223372036854775808": value out of range'),
    text(f"{EVENTS}?topic=Variable&topic=a:b:c", 400, f"{TOPIC}a:b:c"),
    text(f"{EVENTS}?region=mars", 500, "No path to region"),
]


@pytest.mark.parametrize("case", CASES, ids=names)
async def test_invalid_requests_are_rejected(server: HttpServer, agent: FakeAgent, case: Case) -> None:
    agent.others = [
        member_of("n2.global", id=ADDRESSES[1], address=ADDRESSES[1]),
        member_of("n9.global", id="127.0.0.1:9", address="127.0.0.1:9", status="left"),
    ]
    await check(server, agent, case)
    assert not agent.taps


async def test_monitoring_leader_fails_without_leader(server: HttpServer, agent: FakeAgent) -> None:
    agent.state = status_of("follower")
    async with streamed(server, f"{MONITOR}?server_id=leader") as (reply, _):
        assert reply.status == "HTTP/1.1 500 Internal Server Error"


@asynccontextmanager
async def streamed(server: HttpServer, request: str) -> AsyncIterator[tuple[Reply, Client]]:
    client = await Client.connect(server.port)
    client.send(f"{request} HTTP/1.1\r\nHost: x\r\nAccept-Encoding: gzip\r\n\r\n".encode())
    yield await client.reply(), client
    await client.close()


async def chunk(client: Client) -> str:
    async with asyncio.timeout(60):
        size = int(await client.reader.readline(), 16)
        return (await client.reader.readexactly(size + 2)).decode().removesuffix("\r\n")


async def lines(client: Client) -> list[dict[str, Any]]:
    return [json.loads(line) for line in (await chunk(client)).splitlines()]


def change(index: int, key: str = "my/path", **changes: Any) -> Change:
    fields = {"topic": "Variable", "type": "VariableUpdated", "namespace": "default", "payload": {"Z": 1, "A": 2}}
    return Change(index=index, key=key, **{**fields, **changes})


async def test_events_are_batched_by_log_index(server: HttpServer, agent: FakeAgent) -> None:
    agent.events.changed(change(9))
    async with streamed(server, EVENTS) as (reply, client):
        assert reply.status == "HTTP/1.1 200 OK"
        assert reply.headers["Content-Type"] == "application/json"
        assert reply.headers["Cache-Control"] == "no-cache"
        assert reply.headers["Transfer-Encoding"] == "chunked"
        assert not {"Connection", "Content-Length", "Content-Encoding"} & reply.headers.keys()
        assert await chunk(client) == "{}\n"
        assert await chunk(client) == (
            '{"Events":[{"FilterKeys":null,"Index":9,"Key":"my/path","Namespace":"default",'
            '"Payload":{"A":2,"Z":1},"Topic":"Variable","Type":"VariableUpdated"}],"Index":9}\n'
        )
        agent.events.changed(change(12, "b", filter_keys=("x",)))
        agent.events.changed(change(12, "c"))
        [batch] = await lines(client)
        assert (batch["Index"], [event["Key"] for event in batch["Events"]]) == (12, ["b", "c"])
        assert batch["Events"][0]["FilterKeys"] == ["x"]


@pytest.mark.parametrize(
    ("query", "keys"),
    [
        ("", ["a", "b", "d"]),
        ("?index=3", ["b", "d"]),
        ("?index=%2B3", ["b", "d"]),
        ("?index=99", ["d"]),
        ("?index=-1", ["d"]),
        ("?index=&topic=Variable", ["a", "d"]),
        ("?topic=Variable:a&topic=Operator", ["a", "b"]),
        ("?topic=Variable:a&topic=Variable:d", ["a", "d"]),
        ("?topic=*:b&namespace=other", ["b"]),
        ("?namespace=other", ["b", "c"]),
        ("?namespace=*", ["a", "b", "c", "d"]),
        ("?topic=Node&topic=", []),
    ],
)
async def test_topics_and_keys(server: HttpServer, agent: FakeAgent, query: str, keys: list[str]) -> None:
    agent.events.changed(change(2, "a"))
    agent.events.changed(change(3, "b", topic="Operator", namespace=""))
    agent.events.changed(change(4, "c", namespace="other"))
    agent.events.changed(change(5, "d"))
    async with streamed(server, EVENTS + query) as (_, client):
        assert await lines(client) == [{}]
        assert not keys or [line["Events"][0]["Key"] for line in await lines(client)] == keys
        agent.events.replaced()
        assert await chunk(client) == ""  # the end


async def test_idle_stream_sends_heartbeats(server: HttpServer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(event_stream, "HEARTBEAT_S", 0.01)
    async with streamed(server, EVENTS) as (_, client):
        assert [await lines(client) for _ in range(3)] == [[{}], [{}], [{}]]


async def test_idle_stream_ends_when_its_token_expires(agent: FakeAgent, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(event_stream, "HEARTBEAT_S", 3600)
    times = [NOW_NS]
    monkeypatch.setattr(agent, "wall_ns", lambda: times[-1])
    body = follow_events(agent, Access(expires_ns=NOW_NS + 1)).chunks
    assert await anext(body) == b"{}\n"
    asyncio.get_running_loop().call_soon(times.append, NOW_NS + 1)
    assert await asyncio.wait_for(anext(body, None), 60) is None
    assert not agent.events._subscribers


async def test_disconnected_subscriber_is_removed(server: HttpServer, agent: FakeAgent) -> None:
    async with streamed(server, EVENTS) as (_, client):
        await lines(client)
        assert agent.events._subscribers
    await eventually(lambda: not agent.events._subscribers)


async def test_monitor_sends_json_frames(server: HttpServer, agent: FakeAgent) -> None:
    agent.log = b"a line\n" + b"x" * 1024
    async with streamed(server, f"{MONITOR}?log_level=debug&log_json=true") as (reply, client):
        assert reply.headers["Content-Type"] == "application/json"
        assert reply.headers["Transfer-Encoding"] == "chunked"
        frames = [base64.b64encode(part).decode() for part in (agent.log[:1024], agent.log[1024:])]
        assert await chunk(client) == "".join(
            f'{{"Data":"{frame}","FileEvent":"log","File":"log"}}' for frame in frames
        )
        assert agent.taps[0].asked == ("DEBUG", True, False)
        assert await chunk(client) == "{}"
        assert not agent.taps[0].closed
    await eventually(lambda: agent.taps[0].closed)


async def test_monitor_sends_plain_text(server: HttpServer, agent: FakeAgent, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_monitor, "WINDOW_S", 0.001)
    agent.log = b"a line\nanother\n"
    for query, asked in (
        ("plain=true", ("INFO", False, False)),
        ("plain=1&log_level=WARN&log_include_location=t&server_id=leader", ("WARN", False, True)),
        ("plain=1&server_id=n1.global&log_level=", ("INFO", False, False)),
        ("plain=1&server_id=127.0.0.1:4647&log_json=0", ("INFO", False, False)),
    ):
        async with streamed(server, f"PATCH /v1/agent/monitor?{query}") as (reply, client):
            assert reply.headers["Content-Type"] == "text/plain"
            assert await chunk(client) == "a line\nanother\n"
            agent.taps[-1].text = b"more\n"
            assert await chunk(client) == "more\n"
            assert agent.taps[-1].asked == asked


async def test_monitor_streams_remote_log(server: HttpServer, agent: FakeAgent) -> None:
    agent.others = [member_of("n2.global", id="a-uuid", address=ADDRESSES[1])]
    agent.others_log = {ADDRESSES[1]: [b"one\n", b"", b"two\n", TimeoutError()]}
    async with streamed(server, f"{MONITOR}?server_id=n2.global&plain=1&log_json=1") as (reply, client):
        assert reply.headers["Content-Type"] == "text/plain"
        assert [await chunk(client) for _ in range(3)] == ["one\n", "two\n", ""]  # a normal end
    async with streamed(server, f"{MONITOR}?server_id=a-uuid&log_level=debug") as (reply, client):
        assert reply.headers["Content-Type"] == "application/json"
        assert json.loads(await chunk(client))["Data"] == base64.b64encode(b"one\n").decode()
    assert agent.followed == [(ADDRESSES[1], "INFO", True, False), (ADDRESSES[1], "DEBUG", False, False)]
    assert not agent.taps


async def test_half_close_ends_remote_log_stream(server: HttpServer, agent: FakeAgent) -> None:
    """A client that half-closes has probably gone, before or after the other server was reached."""
    agent.others = [member_of("n2.global", id="a-uuid", address=ADDRESSES[1])]
    agent.others_log = {ADDRESSES[1]: []}
    for early in (True, False):
        client = await Client.connect(server.port)
        client.send(f"{MONITOR}?server_id=a-uuid HTTP/1.1\r\nHost: x\r\n\r\n".encode())
        if early:
            client.writer.write_eof()
        assert (await client.reply()).status == "HTTP/1.1 200 OK"
        if not early:
            client.writer.write_eof()
        assert await chunk(client) == ""
        assert await client.closed() == b""


# The event stream shows each token only what it may see, and it always has heartbeats.

RULES = """namespace "default" { variables {
    path "*" { capabilities = ["list"] }
    path "secret/*" { capabilities = ["deny"] }
} }"""


def changed_variable(index: int, key: str, topic: str = "Variable", namespace: str = "default") -> Change:
    return Change(index, topic, f"{topic}Updated", key, namespace, {"Deleted": False, "Metadata": {"Path": key}})


def follow_events(agent: FakeAgent, access: Access, query: str = "topic=Variable&namespace=*") -> Streamed:
    request = make_request("GET", f"/v1/event/stream?{query}")
    answer = event_stream.event_stream(request, agent)
    request.access = access  # as the authorization does
    return answer


def built(chunk: bytes | Computation) -> bytes:
    return run_to_completion(chunk.work) if isinstance(chunk, Computation) else chunk


async def test_resumed_stream_survives_a_write_that_drops_the_oldest_entry(agent: FakeAgent) -> None:
    for index in range(2, MAX_BATCHES + 3):
        agent.events.changed(changed_variable(index, "a"))
    answer = follow_events(agent, EVERYTHING, "index=2")
    assert await next_lines(answer) == [{}]
    agent.events.changed(changed_variable(MAX_BATCHES + 3, "a"))
    [gap] = await next_lines(answer)
    assert gap["Events"][0]["Payload"] == {"FromIndex": 2, "ToIndex": 2}
    assert (await next_lines(answer))[0]["Index"] == 3
    await answer.chunks.aclose()


async def next_lines(answer: Streamed) -> list[dict[str, Any]]:
    async with asyncio.timeout(60):
        chunk = b""
        while not chunk:
            chunk = built(await anext(answer.chunks))
        return [json.loads(line) for line in chunk.splitlines()]


async def test_token_sees_only_variables_that_it_may_list(agent: FakeAgent) -> None:
    for index, key in ((2, "app/a"), (3, "secret/a"), (4, "app/b"), (4, "secret/b")):
        agent.events.changed(changed_variable(index, key))
    agent.events.changed(changed_variable(5, "app/c", namespace="other"))
    agent.events.changed(changed_variable(6, "app/d"))
    answer = follow_events(agent, Access(accessor="x", policies={"p": read_rules(RULES)}))
    assert await next_lines(answer) == [{}]
    found = [(line["Index"], [event["Key"] for event in line["Events"]]) for line in await next_lines(answer)]
    assert found == [(2, ["app/a"]), (4, ["app/b"]), (6, ["app/d"])]
    await answer.chunks.aclose()


async def test_hidden_changes_do_not_stop_the_stream(agent: FakeAgent) -> None:
    answer = follow_events(agent, Access(accessor="x", policies={"p": read_rules(RULES)}))
    assert await next_lines(answer) == [{}]
    for index in range(2, 1000):
        agent.events.changed(changed_variable(index, "secret/a"))
    agent.events.changed(changed_variable(1000, "app/a"))
    [line] = await next_lines(answer)
    assert line["Index"] == 1000
    await answer.chunks.aclose()


async def test_stream_ends_when_its_token_expires(agent: FakeAgent) -> None:
    for expires_ns, seen in ((0, True), (NOW_NS + 1, True), (NOW_NS, False)):
        answer = follow_events(agent, Access(management=True, expires_ns=expires_ns))
        assert await next_lines(answer) == [{}]
        agent.events.changed(changed_variable(2, "app/a"))
        assert [line["Index"] async for line in _events(answer)] == [2] * seen
        await answer.chunks.aclose()


async def _events(answer: Streamed) -> Any:
    async for chunk in answer.chunks:
        yield json.loads(built(chunk).splitlines()[-1])
        return


async def test_filtered_events_do_not_suppress_heartbeats(agent: FakeAgent, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(event_stream, "HEARTBEAT_S", 0.01)

    async def change_all_the_time() -> None:
        index = 1
        while True:
            index += 1
            agent.events.changed(changed_variable(index, "x", "Other"))
            await asyncio.sleep(0)

    noise = asyncio.create_task(change_all_the_time())
    answer = follow_events(agent, Access(management=True))
    assert [await next_lines(answer) for _ in range(3)] == [[{}], [{}], [{}]]
    await answer.chunks.aclose()
    noise.cancel()
