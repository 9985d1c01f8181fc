"""Queries and results with more values than the decoder's limit, on real connections."""

from contextlib import AsyncExitStack

import pytest

from raftsim.client import Client, Refused
from raftsim.machine.standard import standard_machine
from tests.embed.journal import Journal

QUERY = ("echo", ("ab",) * 420_000)


class Echo(Journal):
    def query(self, query):
        return query


async def test_custom_machine_has_no_limit(embed, addresses):
    peers = addresses[:2]
    async with AsyncExitStack() as stack:
        servers = [await stack.enter_async_context(embed(number, Echo, peers=peers)) for number in range(2)]
        for server in servers:
            await server.command(b"a")
            async with Client([server.address]) as client:
                assert await client.query(QUERY) == QUERY


async def test_built_in_machine_rejects_the_query_without_decoding_it(embed, monkeypatch):
    monkeypatch.delattr("raftsim.network.wire.packing.decode_trusted")
    async with embed(machine=standard_machine) as server, Client([server.address]) as client:
        with pytest.raises(Refused, match="unknown query"):
            await client.query(QUERY)
