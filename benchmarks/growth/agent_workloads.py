"""Send requests to whole agents in virtual time. The costs include the clients and the checkers.

Unless the number of servers is what grows, a cluster has one server, so that replication doesn't dilute the growth.
"""

import asyncio
import json
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import Context
from functools import partial
from itertools import islice
from typing import Any, Final
from uuid import UUID

import aiohttp

from benchmarks.growth.workload import Operations
from raftsim.agent_sim.client_context import ClientContext
from raftsim.agent_sim.world import AgentWorld
from raftsim.machine.acl_commands import add_command
from raftsim.machine.acl_records import CLIENT, Token
from raftsim.machine.variable_commands import acquire_command, put_command
from raftsim.server.requests import Command, Outcome

REQUESTS: Final = 50  # per operation, for the workloads that send the same requests at every size
_BATCH: Final = 500
_GROUP_INTERVAL_S: Final = 0.1  # long enough for a handshake
_ITEMS: Final = {"value": "x" * 256}
_VARIABLE: Final = {"Items": _ITEMS}
_NO_CHANGE: Final = 10**9  # an index that no change reaches
_SECOND_NS: Final = 10**9

Request = Callable[..., Awaitable[Any]]


class _Agents:
    """A running cluster whose leader gets all requests."""

    def __init__(self, world: AgentWorld) -> None:
        self.world = world
        self.token = ""
        self.wait_until(lambda: world.leader() is not None)
        world.run(2)  # The leader first stores its initial configuration.
        self.leader = str(world.leader())

    def wait_until(self, condition: Callable[[], bool]) -> None:
        assert self.world.run_until(condition, 300)

    def commit(self, commands: Iterable[bytes]) -> None:
        """Commit commands without HTTP, which is a much faster way to build a large state."""
        host = self.world.servers[self.leader]
        assert host.process is not None
        assert host.agent is not None
        outcomes: list[Outcome] = []
        submit = partial(host.process.loop.call_soon_threadsafe, host.agent.client_request, context=Context())
        remaining = iter(commands)
        while batch := list(islice(remaining, _BATCH)):
            for command in batch:
                submit(Command(command), outcomes.append)
            self.wait_until(lambda: len(outcomes) == len(batch))
            assert all(outcome.ok and outcome.value["result"] == "ok" for outcome in outcomes)
            outcomes.clear()

    def client(self, program: Callable[[Request], Awaitable[Any]]) -> Callable[[ClientContext], Awaitable[Any]]:
        """Wrap a program, which gets a function that sends an HTTP request and returns the response's body."""

        async def run(_: ClientContext) -> Any:
            async with self.session() as http:
                return await program(partial(_request, http))

        return run

    def session(self) -> aiohttp.ClientSession:
        return aiohttp.ClientSession(
            self.world.url(self.leader),
            connector=aiohttp.TCPConnector(limit=0, resolver=aiohttp.ThreadedResolver(), keepalive_timeout=3600),
            headers={"X-Nomad-Token": self.token},
            timeout=aiohttp.ClientTimeout(),
        )

    def call(self, program: Callable[[Request], Awaitable[Any]]) -> Any:
        return self.world.call(self.client(program), within_s=600)

    def repeat(self, program: Callable[[Request], Awaitable[Any]]) -> Operations:
        while True:
            yield partial(self.call, program)

    def status(self) -> Mapping[str, Any]:
        status = self.world.status(self.leader)
        assert status is not None
        return status


@contextmanager
def _agents(servers: int = 1, config: Mapping[str, Any] | None = None) -> Iterator[_Agents]:
    with AgentWorld(servers, config={"limits.http_max_conns_per_client": 0, **(config or {})}) as world:
        yield _Agents(world)


async def _request(http: aiohttp.ClientSession, method: str, path: str, **options: Any) -> Any:
    async with http.request(method, path, **options) as response:
        body = await response.read()
        assert response.ok, body
        return await response.json() if response.content_type == "application/json" else body


async def _write(request: Request, path: str = "busy") -> None:
    for _ in range(REQUESTS):
        await request("PUT", f"/v1/var/{path}", json=_VARIABLE)


# Servers and clients


def write_with_followers(followers: int) -> Operations:
    with _agents(1 + followers) as agents:
        yield from agents.repeat(_write)


def write_from_clients(clients: int) -> Operations:
    async def write_concurrently(request: Request) -> None:
        await asyncio.gather(*(request("PUT", f"/v1/var/{number}", json=_VARIABLE) for number in range(clients)))

    with _agents() as agents:
        yield from agents.repeat(write_concurrently)


def _connect(clients: int, group_size: int) -> Operations:
    """Connect RPC clients a group at a time. Each writes, waits until all are connected, and reads."""

    async def run(context: ClientContext) -> None:
        async def use(number: int) -> None:
            await asyncio.sleep(number // group_size * _GROUP_INTERVAL_S)
            async with context.client() as client:
                written = await client.put(str(number), _ITEMS)
                await connected.wait()
                assert await client.get(str(number)) == written

        connected = asyncio.Barrier(clients)
        await asyncio.gather(*map(use, range(clients)))

    with _agents() as agents:
        while True:
            yield partial(agents.world.call, run)


def connect_in_groups(clients: int) -> Operations:
    return _connect(clients, group_size=50)


def connect_at_once(clients: int) -> Operations:
    return _connect(clients, group_size=clients)


# Variables


@contextmanager
def _with_variables(variables: int) -> Iterator[_Agents]:
    with _agents() as agents:
        agents.commit(put_command("default", f"idle/{number}", _ITEMS, None, 0) for number in range(variables))
        yield agents


def use_one_variable(variables: int) -> Operations:
    async def use(request: Request) -> None:
        for _ in range(REQUESTS // 5):
            await request("PUT", "/v1/var/busy", json=_VARIABLE)
            await request("PUT", "/v1/var/busy", json=_VARIABLE)
            await request("GET", "/v1/var/busy")
            assert len(await request("GET", "/v1/vars?prefix=busy")) == 1
            await request("DELETE", "/v1/var/busy")

    with _with_variables(variables) as agents:
        yield from agents.repeat(use)


def list_variables(variables: int) -> Operations:
    async def list_all(request: Request) -> None:
        for _ in range(5):
            assert len(await request("GET", "/v1/vars")) == variables

    with _with_variables(variables) as agents:
        yield from agents.repeat(list_all)


def save_and_restore(variables: int) -> Operations:
    async def round_trip(request: Request) -> None:
        await request("PUT", "/v1/operator/snapshot", data=await request("GET", "/v1/operator/snapshot"))

    with _with_variables(variables) as agents:
        yield from agents.repeat(round_trip)


# Watchers


def _watch(request: Request, number: int, wait_s: float) -> Awaitable[Any]:
    return request("GET", f"/v1/vars?prefix=idle/{number}/&index={_NO_CHANGE}&wait={wait_s}s")


def write_with_blocking_queries(queries: int) -> Operations:
    async def keep_watching(request: Request, number: int) -> None:
        variable = await request("PUT", f"/v1/var/idle/{number}", json=_VARIABLE)
        while True:
            await request("GET", f"/v1/var/idle/{number}?index={variable['ModifyIndex']}")

    async def watch(request: Request) -> None:
        await asyncio.gather(*(keep_watching(request, number) for number in range(queries)))

    with _agents() as agents:
        agents.world.spawn(agents.client(watch), "watchers")
        agents.world.run(10)
        for operation in agents.repeat(_write):
            # A failed watcher ends them all. One whose wait has just timed out asks again.
            agents.wait_until(lambda: agents.status()["pending_requests"] == queries)
            yield operation


def write_with_event_streams(streams: int) -> Operations:
    responses: list[aiohttp.ClientResponse] = []
    events: list[Any] = []

    async def subscribe(_: ClientContext) -> None:
        async with agents.session() as http:
            for number in range(streams):
                responses.append(await http.get(f"/v1/event/stream?topic=Variable:idle/{number}"))
                responses[-1].raise_for_status()
            await asyncio.gather(*(follow(response) for response in responses))

    async def follow(response: aiohttp.ClientResponse) -> None:
        async for line in response.content:
            events.extend(json.loads(line).get("Events", ()))

    def check_streams() -> None:
        agents.commit(put_command("default", f"idle/{number}", _ITEMS, None, 0) for number in range(streams))
        agents.wait_until(lambda: len(events) == streams)
        events.clear()

    with _agents() as agents:
        agents.world.spawn(subscribe, "watchers")
        agents.wait_until(lambda: len(responses) == streams)
        check_streams()
        for operation in agents.repeat(_write):
            assert not any(response.closed for response in responses)
            yield operation


def time_out_blocking_queries(queries: int) -> Operations:
    async def watch(request: Request) -> None:
        watches = [asyncio.ensure_future(_watch(request, number, 2 + number / queries)) for number in range(queries)]
        await asyncio.sleep(1)
        assert agents.status()["pending_requests"] == queries
        await asyncio.gather(*watches)

    with _agents() as agents:
        yield from agents.repeat(watch)


def abandon_blocking_queries(queries: int) -> Operations:
    async def watch(request: Request) -> None:
        watches = [asyncio.ensure_future(_watch(request, number, 300)) for number in range(queries)]
        await asyncio.sleep(1)
        assert agents.status()["pending_requests"] == queries
        for watch in watches:
            assert watch.cancel()
        await asyncio.sleep(1)

    def abandon() -> None:
        agents.call(watch)
        assert agents.status()["pending_requests"] == 0

    with _agents() as agents:
        while True:
            yield abandon


# Tokens and locks


def use_one_token(tokens: int) -> Operations:
    async def use(request: Request) -> None:
        for _ in range(REQUESTS // 4):
            created = await request("PUT", "/v1/acl/token", json={"Type": "client", "Policies": ["writer"]})
            await request("PUT", "/v1/var/busy", json=_VARIABLE, headers={"X-Nomad-Token": created["SecretID"]})
            await request("GET", f"/v1/acl/token/{created['AccessorID']}")
            await request("DELETE", f"/v1/acl/token/{created['AccessorID']}")

    def idle_token(number: int) -> Token:
        accessor, secret = str(UUID(int=2 * number)), str(UUID(int=2 * number + 1))
        return Token(accessor, secret, "idle", CLIENT, ("writer",), is_global=False, create_ns=1, expires_ns=2**62)

    with _agents(config={"acl.enabled": True}) as agents:
        agents.token = agents.call(lambda request: request("PUT", "/v1/acl/bootstrap"))["SecretID"]
        rules = 'namespace "default" { variables { path "busy" { capabilities = ["write"] } } }'
        policy = {"Name": "writer", "Rules": rules}
        agents.call(lambda request: request("PUT", "/v1/acl/policy/writer", json=policy))
        agents.commit(add_command(idle_token(number)) for number in range(tokens))
        yield from agents.repeat(use)


def _acquire(locks: int, ttl_s: int) -> Iterator[bytes]:
    for number in range(locks):
        yield acquire_command("default", f"idle/{number}", _ITEMS, 0, "holder", ttl_s * _SECOND_NS, _SECOND_NS)


def use_one_lock(locks: int) -> Operations:
    async def use(request: Request) -> None:
        for _ in range(REQUESTS // 3):
            variable = await request("PUT", "/v1/var/busy?lock-acquire", json=_VARIABLE)
            for operation in ("renew", "release"):
                await request("PUT", f"/v1/var/busy?lock-{operation}", json={"Lock": {"ID": variable["Lock"]["ID"]}})

    with _agents() as agents:
        agents.commit(_acquire(locks, ttl_s=86_400))
        yield from agents.repeat(use)


def expire_locks(locks: int) -> Operations:
    def acquire_and_expire() -> None:
        expected_index = agents.status()["commit_index"] + 2 * locks
        agents.commit(_acquire(locks, ttl_s=10))
        agents.world.run(25)
        assert agents.status()["commit_index"] == expected_index

    with _agents() as agents:
        while True:
            yield acquire_and_expire
