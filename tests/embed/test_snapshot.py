"""A program's requests for a snapshot, and the snapshots that follow a failed one."""

import asyncio
from contextlib import AsyncExitStack
from dataclasses import dataclass

import httpx
import pytest

from raftsim.client import Refused
from raftsim.replicated import Replicated, command
from tests.embed.conftest import FAST_ELECTIONS
from tests.embed.journal import Journal
from tests.polling import PATIENCE_S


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


class Fragile(Journal):
    """While the last line names a step of a snapshot, that step fails."""

    def snapshot(self):
        if self.lines[-1:] == ["start"]:
            raise RuntimeError("start")
        return self._parts(self.lines[-1:], super().snapshot())

    def _parts(self, last_line, parts):
        yield from parts
        if last_line == ["end"]:
            raise RuntimeError("end")
        if last_line == ["type"]:
            yield "text"


@dataclass
class Tally(Replicated):
    total: int = 0
    note: str = ""

    @command
    def add(self, note: str) -> int:
        self.total += 1
        self.note = object() if note == "field" else note
        return self.total


@pytest.mark.parametrize("failure", ["start", "end", "type", "field"])
async def test_automatic_snapshots_resume_after_a_failed_one(embed, addresses, tmp_path, failure):
    machine = Tally if failure == "field" else Fragile
    config = {**FAST_ELECTIONS, "server": {"raft_snapshot_threshold": 2, "raft_trailing_logs": 1}}

    async def write(server, line):
        return await (server.call(Tally.add, line) if machine is Tally else server.command(line.encode()))

    async with embed(0, machine, config=config, http=addresses[1]) as server, httpx.AsyncClient() as http:

        async def write_until(line, is_done):
            async with asyncio.timeout(PATIENCE_S):
                while True:
                    count = await write(server, line)
                    if is_done((await http.get(f"http://{addresses[1]}/v1/raftsim/status")).json()):
                        return count

        await write_until(failure, lambda status: "snapshot_error" in status["why"])
        failed_index = server.commit_index
        count = await write_until(
            "fine", lambda status: status["snapshot_index"] > failed_index and "snapshot_error" not in status["why"]
        )
    assert not list(tmp_path.rglob("snapshots/*.tmp"))
    async with embed(0, machine, config=config) as server:
        assert await write(server, "fine") == count + 1
