"""An ordinary client program that increments a counter in a variable and retries after errors."""

import asyncio
import random
import uuid

import aiohttp

from raftsim.testing import VirtualCluster, simulate

TIMEOUT = aiohttp.ClientTimeout(total=2)
PATH = "/v1/var/app/counter"
ERRORS = (aiohttp.ClientError, TimeoutError)


class Counter:
    """A counter client. If `careful` is set, a retry recognizes an applied increment by its ID."""

    def __init__(self, session: aiohttp.ClientSession, urls: list[str], *, careful: bool) -> None:
        self.session = session
        self.urls = urls
        self.careful = careful

    async def read(self) -> tuple[dict[str, str], int]:
        async with self.session.get(self.urls[0] + PATH, timeout=TIMEOUT) as answer:
            if answer.status == 404:
                return {"n": "0", "last": ""}, 0
            answer.raise_for_status()
            variable = await answer.json()
            return variable["Items"], variable["ModifyIndex"]

    async def add(self) -> None:
        mine = str(uuid.uuid4())
        while True:
            try:
                items, index = await self.read()
                if self.careful and items["last"] == mine:
                    return
                body = {"Items": {"n": str(int(items["n"]) + 1), "last": mine}}
                url = f"{self.urls[0]}{PATH}?cas={index}"
                async with self.session.put(url, json=body, timeout=TIMEOUT) as answer:
                    if answer.status != 409:
                        answer.raise_for_status()
                        return
            except ERRORS:
                await self.change_server()

    async def value(self) -> int:
        while True:
            try:
                return int((await self.read())[0]["n"])
            except ERRORS:
                await self.change_server()

    async def change_server(self) -> None:
        self.urls = [*self.urls[1:], self.urls[0]]
        await asyncio.sleep(0.1)


async def count(urls: list[str], times: int, *, careful: bool) -> int:
    """Increment the counter `times` times, and return its value."""
    async with aiohttp.ClientSession() as session:
        counter = Counter(session, urls, careful=careful)
        for _ in range(times):
            await counter.add()
        return await counter.value()


def count_while_the_leader_dies(seed: int, *, careful: bool, **options: object) -> int:
    async def main(cluster: VirtualCluster) -> int:
        moment = random.uniform(0, 0.2)
        cluster.after(moment, cluster.kill, cluster.leader)
        cluster.after(moment + 1.5, cluster.restart, cluster.leader)
        return await count([cluster.http_address(name) for name in cluster.names], 10, careful=careful)

    return simulate(main, seed, **options)
