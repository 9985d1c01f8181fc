"""How the resolver handles slow, failing, and changing DNS."""

import asyncio
import socket
import subprocess
import sys
import threading
from unittest.mock import Mock

import pytest

from raftsim.network import resolver as resolver_module
from raftsim.network.resolver import Resolver
from tests.network.fake_dns import FakeDns
from tests.network.test_clock import use_virtual_time

OLD, NEW = ("127.0.0.1",), ("127.0.0.2",)


@pytest.fixture
def dns():
    return FakeDns(a=OLD, b=NEW, c=NEW)


@pytest.fixture
async def resolver(dns, monkeypatch):
    use_virtual_time(monkeypatch)
    resolver = Resolver(dns.lookup)
    yield resolver
    await resolver.close()


@pytest.mark.parametrize("ip", ["127.0.0.1", "::1"])
async def test_ip_address_needs_no_lookup(resolver, dns, ip):
    assert await resolver.resolve(ip) == (ip,)
    assert dns.queries == []


async def test_callers_share_a_lookup_that_outlives_them(resolver, dns):
    dns.delays_s["a"] = 40
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(resolver.resolve("a"), 1)
    with pytest.raises(socket.gaierror, match="timed out"):
        await resolver.resolve("a")
    assert await asyncio.gather(resolver.resolve("a"), resolver.resolve("a")) == [OLD, OLD]
    assert dns.queries == ["a"]


@pytest.mark.parametrize(("delay_s", "fresh", "first"), [(0, False, NEW), (6, False, OLD), (6, True, NEW)])
async def test_name_that_moves_is_followed(resolver, dns, delay_s, fresh, first):
    await resolver.resolve("a")
    dns.records["a"], dns.delays_s["a"] = NEW, delay_s
    assert await resolver.resolve("a", fresh=fresh) == first
    await asyncio.sleep(delay_s)
    assert await resolver.resolve("a") == NEW


@pytest.mark.parametrize("fresh", [False, True])
async def test_last_good_addresses_survive_an_outage(resolver, dns, fresh):
    await resolver.resolve("a")
    dns.is_down = True
    assert await resolver.resolve("a", fresh=fresh) == OLD
    assert resolver.problems() == [
        {"host": "a", "slow": False, "duration_s": 0, "error": "temporary failure", "addresses": [*OLD]}
    ]
    dns.is_down = False
    await resolver.resolve("a")
    assert resolver.problems() == []


async def test_deleted_name_is_dialed_but_not_searched_for_servers(resolver, dns):
    await resolver.resolve("a")
    del dns.records["a"]
    assert await resolver.resolve("a") == OLD
    with pytest.raises(socket.gaierror, match="unknown name"):
        await resolver.resolve("a", fresh=True)


async def test_slow_lookup_is_reported_while_pending_and_delays_no_other_name(resolver, dns, caplog):
    dns.delays_s["a"] = 6
    slow = asyncio.create_task(resolver.resolve("a"))
    await asyncio.sleep(2)
    assert await resolver.resolve("b") == NEW
    assert resolver.problems() == [{"host": "a", "slow": True, "duration_s": 2, "error": None, "addresses": []}]
    assert "lookup of a is slow" in caplog.text
    await slow
    await asyncio.sleep(resolver_module.REPORT_S)
    assert resolver.problems() == []


async def test_warnings_are_not_repeated(resolver, dns, caplog):
    dns.delays_s["typo"] = 2
    for _ in range(20):
        with pytest.raises(socket.gaierror):
            await resolver.resolve("typo")
    assert caplog.messages == [
        "DNS lookup of typo is slow: no response within 1 s",
        "DNS lookup of typo failed: unknown name",
    ]


async def test_pending_lookups_are_limited(resolver, dns, monkeypatch):
    monkeypatch.setattr(resolver_module, "MAX_LOOKUPS", 1)
    for host in "ab":
        await resolver.resolve(host)
    dns.delays_s["a"] = 60
    assert [await resolver.resolve(host) for host in "ab"] == [OLD, NEW]
    with pytest.raises(socket.gaierror, match="too many"):
        await resolver.resolve("c")
    assert dns.queries == ["a", "b", "a"]


async def test_least_recently_used_name_is_forgotten(resolver, dns, monkeypatch):
    monkeypatch.setattr(resolver_module, "MAX_NAMES", 2)
    for host in "abac":
        await resolver.resolve(host)
    dns.is_down = True
    assert await resolver.resolve("a") == OLD
    with pytest.raises(socket.gaierror):
        await resolver.resolve("b")


HUNG_LOOKUPS = """
import asyncio, socket, threading
from raftsim.network.resolver import Resolver

async def main():
    socket.getaddrinfo = lambda *_, **__: threading.Event().wait()
    resolver = Resolver(wait_s=0)
    await asyncio.gather(*(resolver.resolve(f"n{number}") for number in range(50)), return_exceptions=True)
    assert threading.active_count() > 50
    await asyncio.to_thread(int)

asyncio.run(main())
"""


def test_hung_lookups_block_neither_the_thread_pool_nor_exit():
    subprocess.run([sys.executable, "-c", HUNG_LOOKUPS], check=True, timeout=60)


async def test_lookups_resume_after_a_thread_cannot_start(monkeypatch):
    monkeypatch.setattr(resolver_module, "system_addresses", lambda _: NEW)
    resolver = Resolver()
    with monkeypatch.context() as patch:
        patch.setattr(threading.Thread, "start", Mock(side_effect=RuntimeError("can't start new thread")))
        with pytest.raises(socket.gaierror, match="new thread"):
            await resolver.resolve("a")
    assert await resolver.resolve("a") == NEW
