"""The client's long waits under faults and cancellation, tested with a simulated cluster in virtual time."""

import asyncio
import math
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress

import pytest

from raftsim.client import Client, Put, Refused, Unknown
from raftsim.testing import simulate
from raftsim.testing.virtual.virtual_cluster import VirtualCluster

IDLE_S = 35  # longer than `timeout_s`, and shorter than `watch_wait_s`
MOVE_S = 15  # enough to notice a failed server and to reach the next one, and less than the rest of `watch_wait_s`
GIVE_UP_S = 50  # `timeout_s`, plus the attempt that's running when it expires

Fault = Callable[[VirtualCluster, str], object]

FAULTS: dict[str, Fault] = {
    "kill": VirtualCluster.kill,
    "pause": VirtualCluster.pause,
    "isolate-from-servers": VirtualCluster.isolate,
    "isolate-from-everyone": lambda cluster, name: cluster.partition([name], [*others(cluster, name), "client"]),
    "stall-disk": lambda cluster, name: cluster.disk(name, stall=math.inf),
}


def others(cluster: VirtualCluster, name: str) -> list[str]:
    return [other for other in cluster.names if other != name]


def addresses(cluster: VirtualCluster, names: list[str] | None = None) -> list[str]:
    return [cluster.rpc_address(name) for name in names or cluster.names]


@asynccontextmanager
async def client_at(cluster: VirtualCluster, name: str) -> AsyncIterator[Client]:
    """Yield a client that knows all servers and is connected to `name`."""
    async with Client(addresses(cluster)) as client:
        for other in others(cluster, name):
            cluster.link("client", other, loss=1.0)
        await client.get("any", stale=True)
        for other in others(cluster, name):
            cluster.link("client", other)
        yield client


@asynccontextmanager
async def watching(client: Client) -> AsyncIterator[list[str]]:
    """Watch all variables in the background, and yield the growing list of values. Raise the watch's error, if any."""
    values: list[str] = []

    async def watch() -> None:
        async for change in client.watch():
            assert isinstance(change, Put)
            values.append(change.variable.items["value"])

    async with asyncio.TaskGroup() as tasks:
        task = tasks.create_task(watch())
        yield values
        task.cancel()


async def write(cluster: VirtualCluster, value: str, via: list[str] | None = None) -> None:
    async with Client(addresses(cluster, via)) as writer:
        await writer.put("key", {"value": value})


@pytest.mark.parametrize("role", ["leader", "follower"])
@pytest.mark.parametrize("fault", FAULTS)
def test_idle_watch_fails_over(fault: str, role: str) -> None:
    async def main(cluster: VirtualCluster) -> None:
        await write(cluster, "old")
        name = cluster.leader if role == "leader" else others(cluster, cluster.leader)[0]
        async with client_at(cluster, name) as client, watching(client) as values:
            await asyncio.sleep(IDLE_S)
            FAULTS[fault](cluster, name)
            await write(cluster, "new", via=others(cluster, name))
            await cluster.wait_until(lambda: values == ["old", "new"], MOVE_S)

    simulate(main, require_effects=False)  # The client may not try the servers that it can't reach.


def test_watch_with_one_address_learns_the_leader() -> None:
    async def main(cluster: VirtualCluster) -> None:
        await write(cluster, "old")
        follower = others(cluster, cluster.leader)[0]
        async with Client(addresses(cluster, [follower])) as client, watching(client) as values:
            await cluster.wait_until(lambda: values == ["old"])
            cluster.kill(follower)
            await write(cluster, "new")
            await cluster.wait_until(lambda: values == ["old", "new"], MOVE_S)

    simulate(main)


def test_watch_outlasts_a_long_quorum_loss() -> None:
    async def main(cluster: VirtualCluster) -> None:
        await write(cluster, "old")
        async with Client(addresses(cluster)) as client, watching(client) as values:
            await cluster.wait_until(lambda: values == ["old"])
            cluster.partition(*([name] for name in cluster.names))
            await asyncio.sleep(200)
            cluster.heal()
            await write(cluster, "new")
            await cluster.wait_until(lambda: values == ["old", "new"], MOVE_S)

    simulate(main)


@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_watch_is_refused_when_no_server_responds(fault: str) -> None:
    async def main(cluster: VirtualCluster) -> None:
        async with Client(addresses(cluster)) as client:
            first_change = asyncio.ensure_future(anext(client.watch()))
            await asyncio.sleep(1)
            for name in cluster.names:
                FAULTS[fault](cluster, name)
            with pytest.raises(Refused, match="unreachable"):
                await asyncio.wait_for(first_change, GIVE_UP_S)

    simulate(main)


def test_blocking_query_resumes_its_wait_after_a_failover() -> None:
    """The query neither fails nor starts its wait of 60 seconds over."""

    async def main(cluster: VirtualCluster) -> None:
        async with client_at(cluster, cluster.leader) as client:
            cluster.after(IDLE_S, cluster.kill, "leader")
            answer = await asyncio.wait_for(client.query(("list", "default", ""), after=1000), 60 + MOVE_S)
            assert not answer["variables"]

    simulate(main)


def test_writes_continue_after_a_large_batch_is_canceled() -> None:
    async def main(cluster: VirtualCluster) -> None:
        async with Client(addresses(cluster)) as client:
            await client.put("first", {})
            paused = cluster.pause("leader")
            batch = asyncio.gather(*(client.put(f"batch/{number}", {}) for number in range(3000)))
            await asyncio.sleep(0.1)
            queued = asyncio.create_task(client.put("queued", {}))
            with suppress(TimeoutError):
                await asyncio.wait_for(batch, 0.4)
            cluster.resume(paused)
            await asyncio.wait_for(queued, MOVE_S)

    simulate(main)


def test_canceled_blocking_queries_do_not_clog_the_connection() -> None:
    """Without a session, a write that's stuck behind them would end as Unknown."""

    async def main(cluster: VirtualCluster) -> None:
        async with Client(addresses(cluster, ["leader"]), session=False) as client:
            for _ in range(11):
                queries = [client.query(("get", "default", "key"), stale=True, after=1000) for _ in range(100)]
                with suppress(TimeoutError):
                    await asyncio.wait_for(asyncio.gather(*queries), 0.1)
            await client.put("key", {})

    simulate(main)


@pytest.mark.parametrize("queue", ["connection", "session", "sequence number"])
def test_queued_calls_time_out_together_during_an_outage(queue: str) -> None:
    async def main(cluster: VirtualCluster) -> None:
        async with Client(addresses(cluster), session=queue != "connection") as client:
            if queue == "sequence number":
                await client.put("first", {})
            for name in cluster.names:
                cluster.pause(name)
            calls = asyncio.gather(*(client.put(f"key{number}", {}) for number in range(200)), return_exceptions=True)
            errors = await asyncio.wait_for(calls, GIVE_UP_S)
            sent = 64 if queue == "sequence number" else 0
            assert [type(error) for error in errors] == [Unknown] * sent + [Refused] * (200 - sent)

    simulate(main)


def test_waiting_behind_successful_writes_does_not_use_up_the_retry_time() -> None:
    async def main(cluster: VirtualCluster) -> None:
        for name in cluster.names:
            cluster.link("client", name, delay_s=0.2)
        async with Client(addresses(cluster), timeout_s=5) as client:
            cluster.after(8, cluster.kill, "leader")
            await asyncio.gather(*(client.put(f"key{number}", {}) for number in range(1600)))
            assert any(status.process != "running" for status in cluster.status())

    simulate(main, require_effects=False)  # The client only uses some of its links.


def test_error_reports_unresponsive_server() -> None:
    async def main(cluster: VirtualCluster) -> None:
        async with Client(addresses(cluster, [cluster.pause("n1")]), timeout_s=2) as client:
            with pytest.raises(Refused, match=r":\d+: no response$"):
                await client.get("key")

    simulate(main)


def test_canceled_close_still_closes_the_connection() -> None:
    async def main(cluster: VirtualCluster) -> None:
        client = Client(addresses(cluster, ["leader"]))
        await client.put("key", {})
        cluster.pause("leader")
        with suppress(TimeoutError):
            await asyncio.wait_for(client.close(), 0.1)
        assert client._connections.current is None

    simulate(main)
