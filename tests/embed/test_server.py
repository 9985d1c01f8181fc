"""Commands, queries, and membership changes through embedded servers."""

import asyncio
from contextlib import AsyncExitStack
from unittest.mock import Mock

import pytest

from raftsim.agent.agent import Agent
from raftsim.client import Client, Refused, Unknown
from raftsim.machine.standard import standard_machine
from raftsim.server import requests
from raftsim.server.requests import UNKNOWN, Outcome
from tests.embed.journal import Journal
from tests.polling import eventually


async def test_failover_and_replacement_in_one_loop(embed, addresses):
    *initial, new = addresses
    async with AsyncExitStack() as stack:
        scopes = {address: await stack.enter_async_context(AsyncExitStack()) for address in initial}
        servers = {
            address: await scopes[address].enter_async_context(embed(number, peers=initial))
            for number, address in enumerate(initial)
        }
        assert [await server.command(b"a") for server in servers.values()] == [1, 2, 3]
        await eventually(lambda: servers[initial[0]].leader)
        old = servers.pop(servers[initial[0]].leader).address
        await scopes[old].aclose()
        survivor = servers[min(servers)]
        assert await survivor.command(b"b") == 4

        journal = Journal()
        factory = Mock(return_value=journal)
        replacement = await stack.enter_async_context(embed(3, factory, peers=[]))
        assert (replacement.leader, replacement.commit_index) == (None, 0)
        assert (await replacement.configuration(stale=True)).voters == ()
        early_write = asyncio.create_task(replacement.command(b"c"))
        await survivor.add_peer(new)
        assert (await survivor.configuration()).non_voters == (new,)
        await survivor.promote_peer(new)
        await survivor.add_peer(new)  # This must not demote the server.
        await replacement.remove_peer(old)

        configuration = await replacement.configuration()
        assert configuration.voters == tuple(sorted([*servers, new]))
        assert configuration.committed
        assert await early_write == 5
        await replacement.query(())
        assert replacement.commit_index >= configuration.index
        assert journal.lines == [*"aaabc"]
        factory.assert_called_once()


async def test_state_survives_a_restart_from_a_snapshot(embed, tmp_path):
    config = {"server": {"raft_snapshot_threshold": 2, "raft_trailing_logs": 0}}
    async with embed(config=config) as server:
        await asyncio.gather(*(server.command(b"a") for _ in range(10)))
        await eventually(lambda: any(tmp_path.rglob("*.snap")))
    async with embed() as server:
        assert await server.command(b"a") == 11


async def test_lost_response(embed, addresses, monkeypatch):
    submit = Agent.client_request

    def lose_one_response(agent, request, done):
        monkeypatch.undo()
        submit(agent, request, lambda _: done(Outcome(UNKNOWN, reason=requests.LINK_LOST)))

    async with embed() as server:
        await server.command(b"a")
        monkeypatch.setattr(Agent, "client_request", lose_one_response)
        assert await server.command(b"b") == 2
        monkeypatch.setattr(Agent, "client_request", lose_one_response)
        with pytest.raises(Unknown):
            await server.add_peer(addresses[1])


async def test_results_are_copies_and_queries_can_block(embed):
    async with embed(config={"acl": {"enabled": True}}) as server:
        before = await server.query(())
        after, _ = await asyncio.gather(server.query((), after=0), server.command(b"a"))
    assert (before["lines"], after["lines"]) == ((), ("a",))


async def test_acls_need_a_key_for_peers(embed, addresses):
    async with embed(config={"acl.enabled": True}) as server:
        with pytest.raises(Refused, match="accepts no peers"):
            await server.add_peer(addresses[1])
    config = {"acl.enabled": True, "server.encrypt": "a" * 32}
    async with embed(config=config) as server, embed(1, peers=[], config=config) as added:
        await server.add_peer(added.address)
        await added.command(b"a")


async def test_remote_client_gets_the_same_results(embed):
    async with embed(machine=standard_machine) as server, Client([server.address]) as client:
        await client.put("a", {"b": "c"})
        for query in ("list", "default", ""), ("get", "default", "a"):
            assert await server.query(query) == await client.query(query)


async def test_invalid_requests_leave_the_server_running(embed, addresses):
    async with embed() as server:
        for method, argument, reason in [
            (server.command, b"", requests.INVALID),
            (server.command, "not bytes", requests.INVALID),
            (server.query, 7, requests.INVALID),
            (server.remove_peer, addresses[0], requests.LAST_VOTER),
            (server.remove_peer, addresses[1], requests.NOT_FOUND),
            (server.promote_peer, addresses[1], requests.NOT_FOUND),
        ]:
            with pytest.raises(Refused) as raised:
                await method(argument)
            assert raised.value.reason == reason
        with pytest.raises(ValueError, match="n2"):
            await server.add_peer("n2")
        with pytest.raises(TypeError, match="Journal"):
            await server.query(("self",))
        with pytest.raises(RuntimeError, match="another event loop"):
            await asyncio.to_thread(asyncio.run, server.query(()))
        assert await server.command(b"a") == 1


async def test_promotion_of_an_absent_server_times_out(embed, addresses):
    async with embed(timeout_s=0.1) as server:
        await eventually(lambda: server.leader)
        await server.add_peer(addresses[1])
        with pytest.raises(Refused, match=requests.LAGGING):
            await server.promote_peer(addresses[1])


async def test_polling_doesnt_starve_the_server(embed):
    async with embed() as server:
        await server.query(())
        write = asyncio.create_task(server.command(b"a"))
        while not write.done():
            await server.query((), stale=True)
        assert write.result() == 1


async def test_stopped_server_rejects_requests_without_retrying(embed):
    async with embed(peers=[], timeout_s=3600) as server:
        pending = asyncio.create_task(server.command(b"a"))
    for request in (pending, server.query(()), server.configuration()):
        with pytest.raises(Refused, match="has stopped"):
            await request
