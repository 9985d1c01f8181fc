"""What the dialer's timeout covers, and how it tries a host's addresses. Time is virtual."""

import asyncio

import pytest

from tests.network.fake_dns import FakeDns
from tests.network.test_clock import use_virtual_time

UP, SILENT, REFUSING, NEARBY = (f"127.0.0.{number}" for number in (1, 2, 3, 4))


@pytest.fixture(autouse=True)
async def network(monkeypatch):
    async def create_connection(factory, host, _port):
        if host == REFUSING:
            raise ConnectionRefusedError
        return await asyncio.sleep({UP: 1, NEARBY: 0.01}.get(host, 3600), (host, factory()))

    use_virtual_time(monkeypatch)
    monkeypatch.setattr(asyncio.get_running_loop(), "create_connection", create_connection)


async def dial(*addresses, lookup_s=0, handshake_s=0):
    dns = FakeDns(server=addresses)
    dns.delays_s["server"] = lookup_s
    async with dns.dialer().dial(asyncio.Protocol(), "server", 1, timeout_s=5) as transport:
        return await asyncio.sleep(handshake_s, transport)


async def test_timeout_covers_the_handshake_but_not_the_lookup():
    assert await dial(UP, lookup_s=20, handshake_s=3.5) == UP
    with pytest.raises(TimeoutError):
        await dial(UP, handshake_s=4.5)


async def test_unreachable_addresses_are_skipped():
    assert await dial(SILENT, REFUSING, UP) == UP


@pytest.mark.parametrize(
    ("addresses", "error"),
    [([REFUSING], ConnectionRefusedError), ([REFUSING, SILENT], TimeoutError), ([SILENT, REFUSING], TimeoutError)],
)
async def test_connection_is_refused_only_if_every_address_refuses(addresses, error):
    with pytest.raises(error):
        await dial(*addresses)


async def test_silent_address_does_not_use_up_a_timeout_around_the_request():
    async with asyncio.timeout(2):
        assert await dial(SILENT, NEARBY) == NEARBY
