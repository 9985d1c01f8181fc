"""Tests of which requests the client retries, using a scripted server."""

import asyncio
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import replace

import pytest

from raftsim.client import Client, ClientError, Put, Refused, Unknown
from raftsim.client.server_choice import Connections
from raftsim.client.session import WINDOW, ClientSession
from raftsim.machine.session_table import Limits
from raftsim.machine.sessions import FORGOTTEN, UNKNOWN_SESSION
from raftsim.network.wire.client_protocol import ClientRejection, ClientRequest, Welcome, encode_hello
from raftsim.network.wire.frames import frame
from raftsim.server.requests import (
    BUSY,
    LEADERSHIP_LOST,
    NO_LEADER,
    NOT_READY,
    OK,
    REFUSED,
    STOPPED,
    TIMED_OUT,
    TOO_LARGE,
    UNKNOWN,
    UNREACHABLE,
    Command,
    Outcome,
    Query,
)
from tests.client.helpers import IMPATIENT, QUICK, scripted
from tests.network.helpers import BOUND_S, reserved_ports
from tests.polling import eventually

OPENED = Outcome(OK, {"outcome": "ok", "value": 7})
DONE = Outcome(OK, {"outcome": "ok", "value": {"result": "ok", "variable": None, "index": 9}})
BUSY_NOW = Outcome(REFUSED, reason=BUSY, detail="a limit")
IN_DOUBT = Outcome(UNKNOWN, reason=LEADERSHIP_LOST)


def script(*outcomes: Outcome | None) -> Callable[[ClientRequest], Outcome | None]:
    """Return a script that gives these outcomes in order, then repeats the last one."""
    rest = list(outcomes)
    return lambda _: rest.pop(0) if len(rest) > 1 else rest[0]


async def test_unknown_outcome_is_retried_with_session() -> None:
    async with scripted(script(OPENED, IN_DOUBT, None, BUSY_NOW, DONE)) as server:
        async with Client([server.address], settings=QUICK) as client:
            await client.delete("key")
        copies = server.asked[1:5]
        assert len(copies) == 4
        assert all(copy == copies[0] for copy in copies)


async def test_unknown_outcome_is_not_retried_without_session() -> None:
    async with (
        scripted(script(BUSY_NOW, IN_DOUBT, DONE)) as server,
        Client([server.address], session=False, settings=QUICK) as client,
    ):
        with pytest.raises(Unknown, match=LEADERSHIP_LOST):
            await client.delete("key")
        assert len(server.asked) == 2


async def test_only_reads_are_retried_after_connection_loss() -> None:
    found = Outcome(OK, {"variable": None, "index": 1})
    async with (
        scripted(script(None, None, found)) as server,
        Client([server.address], session=False, settings=QUICK) as client,
    ):
        with pytest.raises(Unknown, match="link lost"):
            await client.delete("key")
        assert await client.get("key") is None


@pytest.mark.parametrize("reason", [UNKNOWN_SESSION, FORGOTTEN])
async def test_lost_session_is_replaced_if_the_command_had_no_effect(reason: str) -> None:
    lost = Outcome(OK, {"outcome": "refused", "reason": reason})
    async with scripted(script(OPENED, BUSY_NOW, lost, OPENED, DONE)) as server:
        async with Client([server.address], settings=QUICK) as client:
            await client.delete("key")
        assert len(server.asked) == 6  # the last one closes the session


async def test_lost_session_leaves_a_retried_command_unknown() -> None:
    lost = Outcome(OK, {"outcome": "refused", "reason": UNKNOWN_SESSION})
    async with (
        scripted(script(OPENED, IN_DOUBT, lost, OPENED, DONE)) as server,
        Client([server.address], settings=QUICK) as client,
    ):
        with pytest.raises(Unknown, match=UNKNOWN_SESSION):
            await client.delete("key")
        await client.delete("key")  # in a new session


async def test_timed_out_request_is_refused_or_unknown() -> None:
    async with scripted(script(OPENED, BUSY_NOW)) as server, Client([server.address], settings=IMPATIENT) as client:
        with pytest.raises(Refused, match="busy: a limit"):
            await client.delete("key")
    async with (
        scripted(script(OPENED, IN_DOUBT, BUSY_NOW)) as server,
        Client([server.address], settings=IMPATIENT) as client,
    ):
        with pytest.raises(Unknown):
            await client.delete("key")


async def test_connection_to_a_paused_server_is_closed() -> None:
    """The server accepts requests but never responds, so the link's watchdog closes the connection."""
    received = asyncio.Event()

    async def ignore_requests(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            writer.write(encode_hello(Welcome("c", "n1", "")))
            while await reader.read(1 << 16):
                received.set()

    server = await asyncio.start_server(ignore_requests, "127.0.0.1", 0)
    where = f"127.0.0.1:{server.sockets[0].getsockname()[1]}"
    async with server, Client([where], settings=replace(IMPATIENT, answer_timeout_s=0.2), session=False) as client:
        with pytest.raises(Unknown, match="link lost"):
            await client.command(b"x")
        await eventually(received.is_set)


@pytest.mark.parametrize(
    ("hello", "why"),
    [
        (encode_hello(ClientRejection("no room")), "no room"),
        (frame(b"\x93\x01\x02\x03"), "client protocol"),
        (frame(b"\xc1"), "invalid msgpack"),
        (b"\xff\xff\xff\xff", "exceeds the limit"),
    ],
)
async def test_invalid_handshake_response_is_rejected(hello: bytes, why: str) -> None:
    async with scripted(script(DONE)) as server, Client([server.address], settings=IMPATIENT) as client:
        server.hello = hello
        with pytest.raises(Refused, match=why):
            await client.delete("key")
        assert not server.asked


async def test_watch_misses_no_changes_on_lagging_server() -> None:
    times = {"CreateIndex": 9, "CreateTime": 1, "ModifyIndex": 9, "ModifyTime": 1}
    plain = {**times, "Namespace": "default", "Path": "key"}
    listed = Outcome(OK, {"variables": [plain], "index": 9})
    behind = Outcome(OK, {"variable": {**plain, "ModifyIndex": 5, "Items": {}}, "index": 5})
    found = Outcome(OK, {"variable": {**plain, "Items": {}}, "index": 9})
    async with (
        scripted(script(listed, behind, found)) as server,
        Client([server.address], settings=QUICK, session=False) as client,
    ):
        change = await asyncio.wait_for(anext(client.watch()), BOUND_S)
        assert isinstance(change, Put)
        assert change.variable.modify_index == 9


async def test_watch_reports_no_false_deletions_on_lagging_server(monkeypatch: pytest.MonkeyPatch) -> None:
    positions = iter([9, 4, 9, 6, 9, 9])  # what the server that is asked next has applied

    def result(query: tuple[str, ...]) -> dict[str, object]:
        applied = next(positions, None)
        if applied is None:
            raise Refused("the end")
        times = {"CreateIndex": 1, "CreateTime": 1, "ModifyTime": 1, "Namespace": "default"}
        stored = {
            path: {**times, "Path": path, "ModifyIndex": index}
            for path, index in (("x", 5), ("y", 8))
            if index <= applied
        }
        if query[0] != "get":
            return {"variables": [*stored.values()], "index": 8 if "y" in stored else 5}
        return {"variable": stored.get(query[2]), "index": stored[query[2]]["ModifyIndex"] if query[2] in stored else 0}

    async def send(_connections, request, _history):
        return Outcome(OK, result(request.query)), "history"

    monkeypatch.setattr(Connections, "send", send)
    yielded = []
    with suppress(Refused):
        async for change in Client(["127.0.0.1:1"], session=False).watch():
            assert isinstance(change, Put), change
            yielded.append(change.variable.path)
    assert yielded == ["x", "y"]


async def watch_requests(monkeypatch: pytest.MonkeyPatch, *outcomes: Outcome | tuple[Outcome, str]) -> list[Query]:
    """Return the requests of a watch that gets these outcomes. A tuple also has the responding server's history."""
    replies, asked = iter(outcomes), []

    async def send(_connections, request, _history):
        asked.append(request)
        reply = next(replies, Outcome(REFUSED, reason=TOO_LARGE))
        return reply if isinstance(reply, tuple) else (reply, "history")

    monkeypatch.setattr(Connections, "send", send)
    with pytest.raises(Refused, match=TOO_LARGE):
        await anext(Client(["127.0.0.1:1"], session=False).watch("app/"))
    return asked


async def test_watch_uses_a_plain_list_if_another_history_has_the_same_index(monkeypatch):
    reply = Outcome(OK, {"variables": [], "index": 5}), "other"
    _, since, plain = await watch_requests(monkeypatch, Outcome(OK, {"variables": [], "index": 5}), reply)
    assert (since.query, since.after) == (("list-since", "default", "app/", 5, 0), 5)
    assert (plain.query, plain.after) == (("list", "default", "app/"), 5)


async def test_watch_ignores_a_listing_that_is_older_than_a_yielded_change() -> None:
    """The variable is written at index 9, deleted at 10 and recreated at 12. The second listing is from index 10."""

    def stored(index: int) -> dict[str, object]:
        times = {"CreateIndex": index, "CreateTime": 1, "ModifyIndex": index, "ModifyTime": 1}
        return {**times, "Namespace": "default", "Path": "key"}

    replies = script(
        Outcome(OK, {"variables": [stored(9)], "index": 9}),
        Outcome(OK, {"variable": stored(12), "index": 12}),
        Outcome(OK, {"variables": [], "index": 10}),
        Outcome(OK, {"variables": [stored(13)], "index": 13}),
        Outcome(OK, {"variable": stored(13), "index": 13}),
    )
    async with scripted(replies) as server, Client([server.address], settings=QUICK, session=False) as client:
        changes = client.watch()
        first, second = await anext(changes), await anext(changes)
    assert [isinstance(change, Put) and change.variable.modify_index for change in (first, second)] == [12, 13]


async def test_command_is_refused_if_only_the_session_registration_is_in_doubt() -> None:
    async with scripted(script(IN_DOUBT)) as server, Client([server.address], settings=IMPATIENT) as client:
        with pytest.raises(Refused, match="can't open a session"):
            await client.delete("key")


@pytest.mark.parametrize("reason", [NO_LEADER, UNREACHABLE, NOT_READY, TIMED_OUT, STOPPED])
async def test_client_leaves_a_server_that_cannot_serve_requests(reason: str) -> None:
    """The first server may be partitioned from the others, which have a leader."""
    reply = script(Outcome(REFUSED, reason=reason), DONE)
    async with (
        scripted(reply) as one,
        scripted(reply) as other,
        Client([one.address, other.address], settings=QUICK, session=False) as client,
    ):
        await client.command(b"x")
        assert one.asked == other.asked == [Command(b"x")]


async def test_client_tries_another_server_after_a_lost_connection() -> None:
    reply = script(None, Outcome(OK, 1))
    async with (
        scripted(reply) as one,
        scripted(reply) as other,
        Client([one.address, other.address], settings=QUICK) as client,
    ):
        await client.query(("anything",))
        assert one.asked == other.asked == [Query(("anything",))]


async def test_machine_without_sessions_is_an_error() -> None:
    async with scripted(script(Outcome(OK, 5))) as server, Client([server.address], settings=QUICK) as client:
        with pytest.raises(ClientError, match="doesn't support sessions"):
            await client.command(b"x")


async def test_unreachable_leader_is_reached_through_another_server() -> None:
    async with scripted(script(DONE)) as server, Client([server.address], settings=QUICK, session=False) as client:
        with reserved_ports(1) as (closed_port,):
            server.leader_address = f"127.0.0.1:{closed_port}"
            await client.command(b"x")
            await client.command(b"x")
        assert server.asked == [Command(b"x")] * 2


async def test_canceled_call_releases_its_sequence_number() -> None:
    async with scripted(script(OPENED, DONE)) as server, Client([server.address], settings=QUICK) as client:
        calls = [asyncio.ensure_future(client.delete(f"key{number}")) for number in range(3 * WINDOW)]
        await asyncio.sleep(0)
        for call in calls[::2]:
            call.cancel()
        await asyncio.gather(*calls, return_exceptions=True)
        assert all(call.cancelled() or call.exception() is None for call in calls)
        await client.delete("last")


async def test_sequence_numbers_stay_within_the_window() -> None:
    session = ClientSession(1, "history")
    numbers = [await session.number() for _ in range(WINDOW)]
    late = asyncio.ensure_future(session.number())
    session.done(numbers[1])
    await asyncio.sleep(0)
    assert not late.done()
    session.done(numbers[0])
    assert await late == WINDOW + 1
    assert Limits().results == WINDOW


async def test_blocking_query_does_not_close_the_connection() -> None:
    async with scripted(script(Outcome(OK, {"index": 4}))) as server, Client([server.address]) as client:
        assert await client.query(("anything",), stale=True, after=3) == {"index": 4}
        assert server.asked == [Query(("anything",), stale=True, after=3, wait_s=60.0)]
