"""How the client handles slow DNS."""

import asyncio
from dataclasses import replace

import pytest

from raftsim.client import Client, Refused
from tests.client.helpers import QUICK, addresses


def lookup_after(event):
    """Return a lookup that waits for `event`. A second lookup never finishes."""
    events = iter([event])

    async def lookup(_):
        await next(events, asyncio.Event()).wait()
        return ["127.0.0.1"]

    return lookup


async def test_lookup_that_outlasts_the_connect_timeout_is_used_later(cluster, caplog):
    dns_responds = asyncio.Event()
    named = addresses(cluster)[0].replace("127.0.0.1", "slow.test")
    async with Client([named], settings=replace(QUICK, timeout_s=2), lookup=lookup_after(dns_responds)) as client:
        with pytest.raises(Refused, match="DNS lookup"):
            await client.get("x")
        dns_responds.set()
        assert await client.get("x") is None
    assert "DNS" not in caplog.text


async def test_hung_lookup_does_not_block_other_servers(cluster, monkeypatch):
    monkeypatch.setattr("random.Random.shuffle", lambda *_: None)
    async with Client(
        ["slow.test:1", *addresses(cluster)], settings=QUICK, lookup=lookup_after(asyncio.Event())
    ) as client:
        assert await client.get("x") is None
    assert not any("lookup of" in task.get_name() for task in asyncio.all_tasks())
