"""One client under random faults and cancellations. `python -m tests.search client` runs fresh seeds."""

import asyncio
from collections import Counter
from random import Random

from raftsim.client import Client, Put, Refused, Unknown
from raftsim.testing import simulate
from raftsim.testing.virtual.virtual_cluster import VirtualCluster
from tests.depth import scaled

ROUNDS = 4
CATCH_UP_S = 25  # for a watch to see a committed write: it may try two bad servers before a good one
CALL_S = 90  # for any call to end; generous, since a queued write's time starts over with each success
QUORUM_LOSS = "lose the quorum"
FAULTS = ("kill", "pause", "isolate", "isolate from the client too", "cut off the client", QUORUM_LOSS)


class RandomRun:
    """Watches and writes through one client while faults come and go, and checks what the client reported."""

    def __init__(self, cluster: VirtualCluster, client: Client, rng: Random) -> None:
        self.counts: Counter[str] = Counter()
        self._cluster = cluster
        self._client = client
        self._rng = rng
        self._outcomes: dict[str, str] = {}  # by path; each path is written once
        self._created: dict[str, int] = {}  # the indexes that successful writes reported, by path
        self._watched: dict[str, int] = {}  # the watch's view: the modify index by path

    async def run(self) -> None:
        async with asyncio.TaskGroup() as tasks:
            await self._client.put("watched/start", {})
            watch = tasks.create_task(self._watch())
            for number in range(ROUNDS):
                await self._round(number)
            await self._check_outcomes()
            watch.cancel()

    async def _watch(self) -> None:
        newest: dict[str, int] = {}
        async for change in self._client.watch("watched/"):
            if isinstance(change, Put):
                path, index = change.variable.path, change.variable.modify_index
                assert index > newest.get(path, 0), f"{path} went back to index {index}"
                newest[path] = self._watched[path] = index
            else:
                del self._watched[change.path]

    async def _round(self, number: int) -> None:
        """Idle, then inject a fault with writes in flight, and check that the watch keeps up while the fault lasts."""
        rng, cluster = self._rng, self._cluster
        await asyncio.sleep(rng.choice([0.1, 3, rng.uniform(25, 65)]))
        batch_size = rng.choice([0, 0, 5, 150])
        writes = [asyncio.create_task(self._write(f"batch/{number}/{index}")) for index in range(batch_size)]
        await asyncio.sleep(rng.uniform(0, 0.02))

        fault = rng.choice(FAULTS)
        victim = rng.choice([await cluster.wait_for_leader(), rng.choice(cluster.names)])
        self._inject(fault, victim)
        cancel_share = rng.choice([0, 0.5, 1])
        for write in writes:
            if rng.random() < cancel_share:
                asyncio.get_running_loop().call_later(rng.choice([0, 0.001, 0.5, 7]), write.cancel)
        if fault == QUORUM_LOSS:
            await asyncio.sleep(3)  # The leader steps down, so the next write can't be proposed.
            writes.append(asyncio.create_task(self._write(f"batch/{number}/leaderless")))
            await asyncio.sleep(rng.uniform(0, 70))
            cluster.heal()
        await self._change_and_wait_for_watch([name for name in cluster.names if name != victim])

        async with asyncio.timeout(CALL_S):
            results = await asyncio.gather(*writes, return_exceptions=True)
        assert not [result for result in results if isinstance(result, Exception)]
        cluster.heal()
        if fault == "kill":
            cluster.restart(victim)
        elif fault == "pause":
            cluster.resume(victim)

    def _inject(self, fault: str, victim: str) -> None:
        cluster = self._cluster
        self.counts[f"fault: {fault}"] += 1
        rest = [name for name in cluster.names if name != victim]
        if fault == "kill":
            cluster.kill(victim)
        elif fault == "pause":
            cluster.pause(victim)
        elif fault == "isolate":
            cluster.isolate(victim)
        elif fault == "isolate from the client too":
            cluster.partition([victim], [*rest, "client"])
        elif fault == "cut off the client":
            cluster.link("client", victim, loss=1.0)
            cluster.after(CATCH_UP_S, cluster.link, "client", victim)
        else:
            cluster.partition(*([name] for name in cluster.names))

    async def _change_and_wait_for_watch(self, healthy: list[str]) -> None:
        async with Client([self._cluster.rpc_address(name) for name in healthy]) as writer:
            await writer.put(f"watched/{self._rng.randrange(3)}", {})
            await writer.delete(f"watched/{self._rng.randrange(3, 6)}")
            await writer.put(f"watched/{self._rng.randrange(6)}", {})
            expected = {variable.path: variable.modify_index for variable in await writer.list("watched/")}
        started = self._cluster.now
        await self._cluster.wait_until(lambda: self._watched == expected, CATCH_UP_S, "the watch is behind")
        self.counts["watch caught up" + (" after more than 10 s" if self._cluster.now - started > 10 else "")] += 1

    async def _write(self, path: str) -> None:
        self._outcomes[path] = "canceled"
        try:
            variable = await self._client.put(path, {})
        except Refused:
            self._outcomes[path] = "refused"
        except Unknown:
            self._outcomes[path] = "unknown"
        else:
            self._outcomes[path] = "ok"
            self._created[path] = variable.modify_index

    async def _check_outcomes(self) -> None:
        """Check that successful writes are stored, refused ones aren't, and none was applied twice."""
        await asyncio.sleep(CATCH_UP_S)
        await self._client.put("last", {})
        stored = {variable.path: variable for variable in await self._client.list("batch/")}
        for path, outcome in self._outcomes.items():
            self.counts[f"write: {outcome}"] += 1
            if outcome == "ok":
                assert stored[path].modify_index == self._created[path]
            elif outcome == "refused":
                assert path not in stored
        assert all(variable.create_index == variable.modify_index for variable in stored.values())


def run_seed(seed: int) -> Counter[str]:
    """Run and check one seed. Return the counts of its faults and outcomes."""
    rng = Random(seed)

    async def main(cluster: VirtualCluster) -> Counter[str]:
        addresses = [cluster.rpc_address(name) for name in cluster.names]
        async with Client(addresses, session=rng.random() < 0.8) as client:
            run = RandomRun(cluster, client, rng)
            await run.run()
            return run.counts

    return simulate(main, seed, nodes=rng.choice([3, 3, 5]), require_effects=False)


def test_watch_keeps_up_and_write_outcomes_are_accurate() -> None:
    reached: Counter[str] = Counter()
    for seed in range(scaled(14, at_least=7)):
        try:
            reached += run_seed(seed)
        except Exception as error:
            error.add_note(f"seed {seed}")
            raise
    assert set(reached) >= {f"fault: {fault}" for fault in FAULTS}
    assert set(reached) >= {f"write: {outcome}" for outcome in ("ok", "refused", "unknown", "canceled")}
