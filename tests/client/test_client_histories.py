"""A client never uses a session on a server of another history, which may have issued the same ID to another client."""

import pytest

from raftsim.client import Client, Unknown
from raftsim.machine.sessions import REGISTER_PREFIX, UNKNOWN_SESSION
from raftsim.network.wire.client_protocol import ClientRequest, Welcome, encode_hello
from raftsim.server.requests import NO_LEADER, OK, REFUSED, Command, Outcome
from tests.client.helpers import QUICK, Scripted, scripted

DONE = Outcome(OK, {"outcome": "ok", "value": 3})
NOT_APPLIED = Outcome(REFUSED, reason=NO_LEADER)


def switch_after_next_request(server: Scripted, welcome: Welcome, outcome: Outcome | None) -> None:
    """Fail the next request with `outcome`, and greet the client's next connection with `welcome`."""

    def fail_once(_: ClientRequest) -> Outcome | None:
        server.hello = encode_hello(welcome)
        server.reply = lambda _: DONE
        server.asked.clear()
        return outcome

    server.reply = fail_once


def registrations(server: Scripted) -> list[bool]:
    return [request.data.startswith(REGISTER_PREFIX) for request in server.asked if isinstance(request, Command)]


@pytest.mark.parametrize(
    ("welcome", "expected"),
    [
        (Welcome("c", "n1", "", "recovered"), [True, False]),
        (Welcome("rebuilt", "n1", "", "rebuilt"), [True, False]),
        (Welcome("c", "n1", "", "c"), [False]),
    ],
)
async def test_client_registers_again_in_another_history(welcome: Welcome, expected: list[bool]) -> None:
    async with scripted(lambda _: DONE) as server, Client([server.address], settings=QUICK) as client:
        await client.command(b"first")
        switch_after_next_request(server, welcome, NOT_APPLIED)
        await client.command(b"second")
        assert registrations(server) == expected


async def test_command_in_doubt_is_not_resent_to_another_history() -> None:
    async with scripted(lambda _: DONE) as server, Client([server.address], settings=QUICK) as client:
        await client.command(b"first")
        switch_after_next_request(server, Welcome("c", "n1", "", "recovered"), None)
        with pytest.raises(Unknown, match=UNKNOWN_SESSION):
            await client.command(b"second")
        assert server.asked == []


async def test_client_does_not_close_a_session_in_another_history() -> None:
    async with scripted(lambda _: DONE) as server:
        async with Client([server.address], settings=QUICK) as client:
            await client.command(b"first")
            switch_after_next_request(server, Welcome("c", "n1", "", "recovered"), None)
            await client.query(("any",))
        assert registrations(server) == []
