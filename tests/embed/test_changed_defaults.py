"""A cluster keeps the defaults that it was created with, and a state that can't be restored is never published."""

import asyncio
import shutil
import sys
from contextlib import AsyncExitStack
from dataclasses import dataclass, field, make_dataclass
from typing import Any

import pytest

from raftsim.embed import ServerFailed
from raftsim.machine.class_defaults import INITIAL_STATE
from raftsim.network.discovery_request import request_discovery
from raftsim.network.wire.discovery_messages import DiscoveryRequest
from raftsim.raft.errors import ProtocolViolation
from raftsim.replicated import Replicated, command, query
from raftsim.server.compaction import Compaction
from raftsim.server.discovery_view import DiscoveryView
from raftsim.server.initial_state import MAX_INITIAL_STATE_BYTES
from raftsim.server.peer_messages import PeerInfo
from tests.embed.conftest import FAST_ELECTIONS

AS_0_6_0 = {"raftsim": FAST_ELECTIONS["raftsim"] | {"peer_protocol": 10}}


def tickets(first, padding=0):
    @dataclass
    class Tickets(Replicated):
        last: int = first
        notes: list[str] = field(default_factory=lambda: ["a" * 1000] * (padding // 1000))

        @command
        def take(self) -> int:
            self.last += 1
            return self.last

        @query
        def show(self) -> dict[str, Any]:
            return {name: value for name, value in vars(self).items() if name != "notes"}

    return Tickets


def with_fee(cls, fee):
    return make_dataclass("WithFee", [("fee", int, fee)], bases=(cls,))


async def until_snapshots(tmp_path, count):
    while len({path.relative_to(tmp_path).parts[0] for path in tmp_path.glob("*/**/snapshots/*.snap")}) < count:  # noqa: ASYNC110
        await asyncio.sleep(0.02)


async def test_a_changed_default_only_applies_to_a_new_cluster(embed):
    old, new = tickets(2), tickets(0)
    async with embed(machine=old) as raft:
        assert await raft.call(old.show) == {"last": 2}
    for expected in (3, 4):
        async with embed(machine=new) as raft:
            assert await raft.call(new.take) == expected
    async with embed(1, machine=new) as raft:
        assert await raft.call(new.take) == 1


async def test_a_new_field_takes_its_default_once(embed, tmp_path):
    old = tickets(2)
    async with embed(machine=old) as raft:
        await raft.call(old.take)
    for fee, last in ((5, 4), (6, 5)):
        async with embed(machine=with_fee(old, fee)) as raft:
            await raft.call(old.take)
            assert await raft.call(old.show) == {"last": last, "fee": 5}
            await until_snapshots(tmp_path, 1)
    async with embed(machine=old) as raft:
        assert await raft.call(old.take) == 6


async def test_a_rollback_before_any_command_undoes_a_wrong_replay(embed, monkeypatch):
    snapshots = []
    monkeypatch.setattr(Compaction, "begin", lambda _, index: snapshots.append(index))
    old = tickets(2)

    class Buggy(with_fee(old, 5)):
        @command
        def take(self) -> int:
            self.last += 10
            return self.last

    async with embed(machine=old) as raft:
        await raft.call(old.take)
    for cls, last in ((Buggy, 12), (old, 3)):
        async with embed(machine=cls) as raft:
            assert (await raft.call(old.show))["last"] == last
    assert not snapshots


async def test_a_default_that_cannot_be_saved_is_stored_once_it_is_replaced(embed, tmp_path):
    @dataclass
    class Owned(tickets(2)):
        owner: str = None

        @command
        def claim(self) -> None:
            self.owner = "ann"

    async with embed(machine=Owned) as raft:
        await raft.call(Owned.take)
        await raft.call(Owned.claim)
        await until_snapshots(tmp_path, 1)
    async with embed(machine=make_dataclass("New", [("last", int, 0)], bases=(Owned,))) as raft:
        assert await raft.call(Owned.take) == 4


async def test_the_only_field_can_be_renamed_before_the_first_snapshot(embed):
    def counter(name):
        @command
        def add(self) -> int:
            setattr(self, name, getattr(self, name) + 1)
            return getattr(self, name)

        return make_dataclass("Counter", [(name, int, 0)], bases=(Replicated,), namespace={"add": add})

    for expected, cls in enumerate(map(counter, ["n", "count"]), 1):
        async with embed(machine=cls) as raft:
            assert await raft.call(cls.add) == expected


@pytest.mark.parametrize("origin", ["new", "large", "0.6.0", "0.6.0 with a snapshot"])
async def test_a_wiped_member_gets_the_same_initial_state(embed, addresses, tmp_path, origin):
    padding = 2 * MAX_INITIAL_STATE_BYTES * (origin == "large")
    old, new = tickets(2, padding), tickets(0, padding)

    async def start(stack, cls, config=None):
        options = {"peers": addresses[:3], "config": config}
        return [await stack.enter_async_context(embed(number, cls, **options)) for number in range(3)]

    async with AsyncExitStack() as stack:
        servers = await start(stack, old, {"raftsim": {"peer_protocol": 10}} if "0.6.0" in origin else None)
        assert await servers[0].call(old.take) == 3
        for raft in servers if "snapshot" in origin else ():
            await raft.call(old.show)
            await raft.snapshot()
    async with AsyncExitStack() as stack:
        servers = await start(stack, old)
        assert await servers[0].call(old.take) == 4
        await until_snapshots(tmp_path, 0 if origin == "new" else 3)
    shutil.rmtree(tmp_path / "2")
    async with AsyncExitStack() as stack:
        servers = await start(stack, new)
        assert await servers[0].call(new.take) == 5
        assert [await raft.call(new.show) for raft in servers] == [{"last": 5}] * 3


async def test_nothing_new_is_logged_for_an_older_member(embed, addresses, tmp_path):
    cls = tickets(2)
    configs = [{"raftsim": {"peer_protocol": 10, "election_timeout_min": "5s"}}, None, None]
    async with AsyncExitStack() as stack:
        servers = [
            await stack.enter_async_context(embed(number, cls, peers=addresses[:3], config=config))
            for number, config in enumerate(configs)
        ]
        assert await servers[0].call(cls.take) == 3
    assert not any(INITIAL_STATE in path.read_bytes() for path in tmp_path.rglob("*") if path.is_file())


async def test_an_older_server_is_rejected_once_the_initial_state_is_stored(embed, addresses):
    cls = tickets(2)
    older = PeerInfo(addresses[1], "older.global", addresses[1], 2, peer_protocol=10)
    async with embed(machine=cls) as raft:
        await raft.call(cls.take)
        with pytest.raises(ProtocolViolation, match="needs peer protocol 11, so upgrade the joining server"):
            await request_discovery(addresses[0], DiscoveryRequest(DiscoveryView(older), indirect=True), None)


async def test_a_class_that_cannot_read_the_initial_state_names_the_field(embed):
    old = tickets(2)
    async with embed(machine=old) as raft:
        await raft.call(old.take)
    new = make_dataclass("New", [("last", str, "")], bases=(old,))
    with pytest.raises(ServerFailed, match=r"initial state: New\.last: Expected `str`, got `int`"):
        async with embed(machine=new) as raft:
            await raft.call(old.take)


async def test_the_factorys_instance_is_kept_if_it_has_the_initial_state(embed):
    state = tickets(2)()
    async with embed(machine=lambda: state) as raft:
        assert await raft.call(type(state).take) == state.last == 3


@dataclass
class Seats(Replicated):
    booked: dict[str, Any] = field(default_factory=dict)
    waiting: list[list[str]] = field(default_factory=list)

    @command
    def book(self, row: int, name: str) -> bool:
        if (row, 1) in self.booked.values():
            return False
        self.booked[name] = (row, 1)
        return True

    @command
    def wait(self, copies: int) -> None:
        self.waiting = [[]] * copies


async def test_a_tuple_waits_for_the_upgrade_and_then_survives(embed, caplog):
    async with embed(machine=Seats, config=AS_0_6_0) as raft:
        assert await raft.call(Seats.book, 1, "ann")
        with pytest.raises(Exception, match="can't save a snapshot"):
            await raft.snapshot()
    assert "Seats.booked: a tuple under `Any` can't be stored while a member runs raftsim 0.6.0" in caplog.text
    for _ in range(2):
        async with embed(machine=Seats) as raft:
            assert not await raft.call(Seats.book, 1, "bob")
            await raft.snapshot()


async def test_why_names_the_field_while_the_server_keeps_serving(embed, addresses):
    async def why():
        command = sys.executable, "-m", "raftsim", "why", f"-address=http://{addresses[3]}"
        process = await asyncio.create_subprocess_exec(*command, stdout=asyncio.subprocess.PIPE)
        return " ".join((await process.communicate())[0].decode().split())

    async with embed(machine=Seats, http=addresses[3]) as raft:
        await raft.call(Seats.wait, 2)
        with pytest.raises(Exception, match="can't save a snapshot"):
            await raft.snapshot()
        report = await why()
        assert "two items of Seats.waiting have the same list" in report
        assert not report.startswith("Healthy")
        await raft.call(Seats.wait, 1)
        await raft.snapshot()
        assert (await why()).startswith("Healthy")
