"""The simulated cluster has the same interface as the live one, and its faults affect the program."""

import asyncio
import time
from itertools import pairwise
from pathlib import Path

import aiohttp
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from raftsim.machine.variable_commands import decode_command
from raftsim.testing import ClusterError, RaftsimCluster, VirtualCluster, simulate
from raftsim.trace.events import DELIVER
from raftsim.trace.export.histories import operations
from raftsim.trace.file import TraceReader
from raftsim.trace.highlights import highlights
from raftsim.trace.record import Record
from raftsim.trace.sentences import sentence
from raftsim.trace.server_names import Names
from tests.depth import scaled

BRIEF = aiohttp.ClientTimeout(total=2)


def public(kind: type) -> set[str]:
    return {name for name in dir(kind) if not name.startswith("_")}


def test_interface_matches_the_live_cluster() -> None:
    assert public(VirtualCluster) - {"after", "injecting"} == public(RaftsimCluster)


async def leader_of(cluster: VirtualCluster, name: str) -> str:
    """Return the leader's address, as reported by this server."""
    url = f"{cluster.http_address(name)}/v1/status/leader"
    async with aiohttp.ClientSession(timeout=BRIEF) as session, session.get(url) as response:
        return str(await response.json())


def test_failover_and_restart() -> None:
    async def main(cluster: VirtualCluster) -> None:
        killed = cluster.kill("leader")
        leader = await cluster.wait_for_leader(other_than=killed)
        assert cluster.names == ["n1", "n2", "n3"]
        assert await leader_of(cluster, leader) == cluster.rpc_address(leader)
        with pytest.raises(aiohttp.ClientConnectorError):
            await leader_of(cluster, killed)
        cluster.restart(killed)
        await cluster.wait_until(lambda: all(status.role for status in cluster.status()))
        assert await leader_of(cluster, killed) == cluster.rpc_address(leader)
        assert [status.process for status in cluster.status()] == ["running"] * 3
        restarted = cluster.restart(leader)
        await cluster.wait_for_leader()
        assert await leader_of(cluster, restarted)

    simulate(main)


@pytest.mark.parametrize("fault", ["isolate", "pause"])
def test_wait_for_leader_ignores_a_leader_without_quorum(fault: str) -> None:
    async def main(cluster: VirtualCluster) -> None:
        old = getattr(cluster, fault)("leader")
        assert await cluster.wait_for_leader() != old
        cluster.kill("leader")
        with pytest.raises(ClusterError, match="there is no leader after 5 s"):
            await cluster.wait_for_leader(timeout_s=5)

    simulate(main)


def test_partition_can_include_client() -> None:
    async def main(cluster: VirtualCluster) -> None:
        old = cluster.isolate("leader")
        new = await cluster.wait_for_leader(other_than=old)
        other = next(name for name in cluster.names if name not in (old, new))
        assert await leader_of(cluster, new) == cluster.rpc_address(new)
        cluster.partition(["client", new, other])
        assert await leader_of(cluster, other)
        with pytest.raises(TimeoutError):
            await leader_of(cluster, old)
        cluster.isolate("client")
        with pytest.raises(TimeoutError):
            await leader_of(cluster, new)
        cluster.heal()
        assert await leader_of(cluster, old)

    simulate(main)


def test_paused_server_responds_after_it_resumes() -> None:
    async def main(cluster: VirtualCluster) -> None:
        paused = cluster.pause("follower")
        with pytest.raises(TimeoutError):
            await leader_of(cluster, paused)
        cluster.after(1.5, cluster.resume, paused)
        began = time.monotonic()
        assert await leader_of(cluster, paused)
        assert time.monotonic() - began >= 1.5

    simulate(main)


def test_slow_and_lossy_link() -> None:
    async def main(cluster: VirtualCluster) -> None:
        cluster.link("client", "n1", delay_s=0.3)
        began = time.monotonic()
        await leader_of(cluster, "n1")
        assert 1.2 <= time.monotonic() - began < 1.3
        cluster.link("client", "n1", delay_s=(0.001, 0.002), loss=1.0)
        with pytest.raises(TimeoutError):
            await leader_of(cluster, "n1")
        cluster.link("client", "n1")
        assert await leader_of(cluster, "n1")

    simulate(main)


def test_disk_and_clock_faults() -> None:
    async def main(cluster: VirtualCluster) -> None:
        broken = cluster.disk("leader", fail="sync")
        async with aiohttp.ClientSession() as session:
            with pytest.raises(aiohttp.ClientError):
                await session.put(f"{cluster.http_address(broken)}/v1/var/app", json={"Items": {"a": "b"}})
        await cluster.wait_for_leader(other_than=broken)
        cluster.disk(broken, repair=True)
        cluster.restart(broken)
        cluster.disk(broken, slow=3)
        cluster.clock(broken, rate=2.0, jump_s=3600)
        assert await leader_of(cluster, broken)
        with pytest.raises(ClusterError, match="exactly one fault"):
            cluster.disk(broken, scratch=True)

    simulate(main)


def test_wiped_server_can_restart() -> None:
    async def main(cluster: VirtualCluster) -> None:
        wiped = cluster.wipe("follower")
        with pytest.raises(ClusterError, match=f"'{wiped}' doesn't match any server that is up"):
            cluster.pause(wiped)
        cluster.restart(wiped)
        assert await leader_of(cluster, wiped)

    simulate(main, servers=5)


def test_usage_errors_have_short_messages() -> None:
    async def main(cluster: VirtualCluster) -> None:
        with pytest.raises(ClusterError, match="unknown server 'n9'"):
            cluster.kill("n9")
        cluster.kill("leader")
        with pytest.raises(ClusterError, match="no leader yet"):
            _ = cluster.address
        cluster.kill("follower")
        with pytest.raises(ClusterError, match="there is no leader after 3 s"):
            await cluster.wait_for_leader(timeout_s=3)

    simulate(main)


@pytest.mark.parametrize("wait_s", [1, 100])
def test_action_that_fails_ends_the_run(wait_s: float) -> None:
    async def main(cluster: VirtualCluster) -> None:
        cluster.after(1, cluster.kill, "n9")
        await asyncio.sleep(wait_s)

    with pytest.raises(ClusterError, match="unknown server 'n9'"):
        simulate(main)


# Traces include the program's messages along with the servers' messages.

PATH = "/v1/var/app/db"


async def write_and_lose_a_response(cluster: VirtualCluster) -> None:
    async with aiohttp.ClientSession() as session:
        url = cluster.address + PATH
        await session.put(url, json={"Items": {"n": "1"}})
        cluster.after(0.002, cluster.kill, cluster.leader)
        with pytest.raises(aiohttp.ClientError):
            await session.post(url, json={"Items": {"n": "2"}})


@pytest.fixture(scope="module")
def trace(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("virtual") / "run.jsonl"
    simulate(write_and_lose_a_response, trace=path)
    return path


@pytest.fixture(scope="module")
def records(trace: Path) -> list[Record]:
    with TraceReader(str(trace)) as reader:
        return list(reader)


def test_unanswered_request_is_a_highlight(records: list[Record]) -> None:
    names = Names({"n1": "127.0.1.1:24647", "n2": "127.0.1.2:24647", "n3": "127.0.1.3:24647"})
    story = [sentence(record, names) for record in highlights(records)]
    [lost] = [line for line in story if line.startswith("client")]
    assert lost == f"client receives EOF on connection 1 (no response to POST {PATH}) from n1"


async def read_without_keep_alive(cluster: VirtualCluster) -> None:
    async with aiohttp.ClientSession(headers={"Connection": "close"}) as session:
        for _ in range(10):
            await session.get(f"{cluster.address}/v1/status/leader")


def test_eof_that_overtakes_its_response_is_not_a_highlight(tmp_path: Path) -> None:
    trace = tmp_path / "run.jsonl"
    simulate(read_without_keep_alive, trace=trace)
    with TraceReader(str(trace)) as reader:
        records = list(reader)
    received = [record.fields for record in records if record.node == "client" and record.kind == DELIVER]
    assert ("accept", "end") in pairwise(packet["kind"] for packet in received)
    assert not [record for record in highlights(records) if "unanswered" in record.fields]


def test_response_is_traced_back_to_its_request(records: list[Record]) -> None:
    answer = next(r for r in records if r.kind == DELIVER and r.node == "client" and r.fields["kind"] == "data")
    causes = [answer]
    while causes[-1].cause:
        causes.append(records[causes[-1].cause - 1])
    steps = [(record.node, record.kind) for record in causes]
    assert steps[:3] == [("client", "deliver"), ("n1", "send"), ("n1", "outcome")]
    assert steps[-1] == ("n1", "request")


def test_program_history_can_be_checked(records: list[Record]) -> None:
    """As with simulated clients, `raftsim export porcupine` and the other exports include the program's operations."""
    history = [(one.function, one.value, one.ended) for one in operations(records, decode_command)]
    assert history == [("write", {"n": "1"}, "ok"), ("write", {"n": "2"}, "unknown")]


def test_trace_records_the_program_filename(trace: Path) -> None:
    with TraceReader(str(trace)) as reader:
        assert reader.header.file == __file__
        assert "write_and_lose_a_response" in reader.header.scenario


def test_trace_records_failure_as_verdict(tmp_path: Path) -> None:
    async def fail(_: VirtualCluster) -> None:
        await asyncio.sleep(1)
        raise AssertionError("2 is not 1\n  and more of pytest's explanation")

    with pytest.raises(AssertionError):
        simulate(fail, trace=tmp_path / "run.jsonl.gz")
    with TraceReader(str(tmp_path / "run.jsonl.gz")) as reader:
        assert [*reader]
        assert (reader.ending.verdict, reader.ending.reason) == ("violated", "AssertionError: 2 is not 1")


async def test_simulate_fails_inside_a_running_event_loop() -> None:
    with pytest.raises(RuntimeError, match="call simulate from a regular function"):
        simulate(write_and_lose_a_response)


def test_wait_until_awaits_an_async_condition() -> None:
    async def main(cluster: VirtualCluster) -> None:
        await cluster.wait_until(lambda: asyncio.sleep(0, result=False), timeout_s=1)

    with pytest.raises(ClusterError, match="still false"):
        simulate(main)


@settings(max_examples=scaled(20))
@given(st.integers(0, 200))
def test_simulate_runs_inside_a_property_test(milliseconds: int) -> None:
    async def main(cluster: VirtualCluster) -> None:
        old = cluster.leader
        cluster.after(milliseconds / 1000, cluster.kill, old)
        new = await cluster.wait_for_leader(other_than=old)
        assert await leader_of(cluster, new) == cluster.rpc_address(new)

    simulate(main, seed=1, servers=5)
