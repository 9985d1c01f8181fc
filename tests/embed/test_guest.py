"""An embedded server's leadership, its state machine's failures, and a program that forks."""

import asyncio
import subprocess
import sys
from contextlib import AsyncExitStack
from unittest.mock import AsyncMock

import httpx
import pytest

from raftsim.client import Refused, ResultLost
from raftsim.embed import LeadershipLost, ServerFailed
from raftsim.embed.local_channel import LocalChannel
from raftsim.replicated import Call, command
from raftsim.server.requests import Outcome
from tests.embed.conftest import FAST_ELECTIONS
from tests.replicated.banks import Bank, Declined, Undeclared, WrongType


class Mistyped(Bank):
    @command
    def pay(self) -> str:
        return self.transfer("alice", "bob", 1)


@pytest.fixture
async def servers(embed, addresses):
    async with AsyncExitStack() as stack:
        yield [await stack.enter_async_context(embed(number, Mistyped, peers=addresses[:2])) for number in range(2)]


async def test_leadership_follows_a_transfer(servers):
    first, second = servers
    await second.transfer_leadership(first.address)
    terms = asyncio.Queue()

    async def job():
        async with first.leadership() as term:
            terms.put_nowait(term)
            await asyncio.Event().wait()

    task = asyncio.create_task(job())
    term = await terms.get()
    assert first.is_leader
    next_term, *_ = await asyncio.gather(
        second.wait_for_leadership(), first.wait_for_leadership_loss(), first.transfer_leadership()
    )
    assert next_term > term
    assert not first.is_leader
    with pytest.raises(LeadershipLost):
        await task


async def test_waiting_for_leadership_ends_with_the_server(embed):
    async with embed(peers=[]) as server:
        waiting = asyncio.create_task(server.wait_for_leadership())
        await asyncio.sleep(0)
    with pytest.raises(Refused, match="stopped"):
        await waiting


async def test_harmless_failures_reach_the_caller_once(servers, caplog):
    for count, server in enumerate(servers, 1):
        with pytest.raises(Refused, match="KeyError: 'nobody'"):
            await server.call(Bank.balance, "nobody")
        assert caplog.text.count("return self.balances[name]") == count
        with pytest.raises(Declined):
            await server.call(Bank.transfer, "alice", "bob", 0)
        with pytest.raises(ResultLost, match=r"was applied.*Mistyped\.pay"):
            await server.call(Mistyped.pay)
        assert await server.call(Bank.balance, "bob") == 100 + count
        assert await server.send(Call(Bank.balance, "bob"), stale=True) == 100 + count


async def test_a_fixed_class_recovers_from_a_failed_command(embed, caplog):
    with pytest.raises(ServerFailed, match=r"entry at index \d+: KeyError.*Undeclared\.transfer.*restart"):
        async with embed(0, Undeclared) as server:
            await server.call(Bank.transfer, "alice", "carol", 5)
    assert "self.balances[target] += amount" in caplog.text
    async with embed(0, Bank) as server:
        assert await server.call(Bank.balance, "carol") == 5


async def test_a_failed_snapshot_does_not_stop_the_server(embed, addresses, caplog):
    config = {**FAST_ELECTIONS, "server": {"raft_snapshot_threshold": 2}}
    async with embed(0, WrongType, config=config, http=addresses[1]) as server, httpx.AsyncClient() as http:
        async with asyncio.timeout(60):
            while "can't take a snapshot" not in caplog.text:
                await server.call(WrongType.share, "alice", "alice")
        assert "WrongType.balances" in (await http.get(f"http://{addresses[1]}/v1/operator/snapshot")).text
        assert await server.call(Bank.balance, "bob") == 100


async def test_an_interrupted_command_stops_the_server(embed):
    class Interrupted(Bank):
        def check(self, source, amount):
            self.balances[source] -= amount
            raise asyncio.CancelledError  # KeyboardInterrupt would also end the test's event loop.

    asyncio.get_running_loop().set_exception_handler(lambda *_: None)
    with pytest.raises(ServerFailed, match="interrupted"):
        async with embed(0, Interrupted) as server:
            await server.call(Bank.transfer, "alice", "bob", 5)
    async with embed(0, Bank) as server:
        assert await server.call(Bank.balance, "alice") == 95


async def test_a_failed_query_has_its_cause_after_a_lost_connection(embed, monkeypatch):
    outcomes = [Outcome("unknown", reason="link lost"), Outcome("refused", reason="invalid", detail="KeyError")]
    async with embed(0, Bank) as server:
        monkeypatch.setattr(LocalChannel, "call", AsyncMock(side_effect=outcomes))
        with pytest.raises(Refused, match="KeyError"):
            await server.call(Bank.balance, "nobody")


async def test_a_refused_restore_stays_refused_after_an_upgrade(embed, addresses):
    class Newer(Bank):
        state_version = 2

    url = f"http://{addresses[2]}/v1/operator/snapshot"
    async with httpx.AsyncClient(timeout=60, headers={"Connection": "close"}) as http:
        async with embed(1, Newer, http=addresses[2]):
            backup = (await http.get(url)).raise_for_status().content
        async with embed(0, Bank, http=addresses[2]) as server:
            await server.call(Bank.transfer, "alice", "bob", 5)
            assert "state_version 2" in (await http.put(url, content=backup)).text
    async with embed(0, Newer) as server:
        assert await server.call(Bank.balance, "bob") == 105


FORKING = """
import asyncio, multiprocessing, sys
from concurrent.futures import ProcessPoolExecutor
from raftsim.embed import serve
from raftsim.machine.standard import standard_machine

loop, directory, address = sys.argv[1:]

async def main():
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as pool:
        for _ in range(2):
            async with serve(standard_machine, data_dir=directory, bind=address, peers=[address]) as raft:
                reader, writer = await asyncio.open_connection(*address.split(":"))
                await raft.configuration()
                assert await asyncio.wrap_future(pool.submit(abs, -1)) == 1
                await raft.configuration()
            await asyncio.wait_for(reader.read(), 60)

__import__(loop).run(main())
"""


@pytest.mark.parametrize("loop", ["asyncio", "uvloop"])
def test_a_forked_child_keeps_no_port_connection_or_lock(loop, tmp_path, addresses):
    subprocess.run([sys.executable, "-c", FORKING, loop, tmp_path, addresses[0]], check=True)
