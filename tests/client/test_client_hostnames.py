"""How the client handles slow DNS."""

import asyncio
from dataclasses import replace
from functools import partial

import pytest

from raftsim.client import Client, Refused, server_choice
from raftsim.network.resolver import Resolver
from tests.client.helpers import QUICK, addresses


@pytest.fixture
def dns_responds(monkeypatch):
    """Provide an event that every lookup waits for. A second lookup never finishes."""
    event = asyncio.Event()
    events = iter([event])

    async def lookup(_):
        await next(events, asyncio.Event()).wait()
        return ["127.0.0.1"]

    monkeypatch.setattr(server_choice, "Resolver", partial(Resolver, lookup))
    return event


async def test_lookup_that_outlasts_the_connect_timeout_is_used_later(cluster, dns_responds, caplog):
    named = addresses(cluster)[0].replace("127.0.0.1", "slow.test")
    async with Client([named], settings=replace(QUICK, timeout_s=2)) as client:
        with pytest.raises(Refused, match="DNS lookup"):
            await client.get("x")
        dns_responds.set()
        assert await client.get("x") is None
    assert "DNS" not in caplog.text


@pytest.mark.usefixtures("dns_responds")
async def test_hung_lookup_does_not_block_other_servers(cluster, monkeypatch):
    monkeypatch.setattr("random.Random.shuffle", lambda *_: None)
    async with Client(["slow.test:1", *addresses(cluster)], settings=QUICK) as client:
        assert await client.get("x") is None
    assert not any("lookup of" in task.get_name() for task in asyncio.all_tasks())
