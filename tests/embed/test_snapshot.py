"""A program's requests for a snapshot."""

import asyncio
from contextlib import AsyncExitStack

import pytest

from raftsim.client import Refused
from tests.embed.journal import Journal


class Retired(Journal):
    def apply(self, _index, data):
        raise AssertionError(f"{data} was retired")


async def test_a_snapshot_on_any_server_retires_the_earlier_commands(embed, addresses):
    peers = addresses[:2]
    async with AsyncExitStack() as stack:
        servers = [await stack.enter_async_context(embed(number, peers=peers)) for number in range(2)]
        await servers[0].command(b"old")
        committed = max(server.commit_index for server in servers)
        indexes = await asyncio.gather(*(server.snapshot() for server in servers * 2))
        assert min(indexes) >= committed
    async with embed(0, Retired, peers=peers), embed(1, Retired, peers=peers) as server:
        assert (await server.query(()))["lines"] == ("old",)


async def test_a_failed_snapshot_is_refused_and_can_be_retried(embed):
    journal = Journal()
    async with embed(machine=lambda: journal) as server:
        await server.command(b"a")
        journal.lines.append(object())
        with pytest.raises(Refused, match="can't save a snapshot"):
            await server.snapshot()
        journal.lines.pop()
        assert await server.snapshot() == server.commit_index
    with pytest.raises(Refused, match="stopped"):
        await server.snapshot()
