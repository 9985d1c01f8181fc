"""Run the simulator's clients against live servers, in an asyncio loop on a dedicated thread."""

import asyncio
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from threading import Thread
from typing import Final

from raftsim.check import Operation
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.product_node import FAILURES, REQUEST_S, ProductNode
from raftsim.machine.variable_commands import decode_command
from raftsim.scenario.live.server_links import RequestTicket, ServerLinks
from raftsim.scenario.model.client_group import ANSWER_TIMEOUT_S, ClientGroup, ServerDirectory
from raftsim.scenario.model.variable_requests import ITEM
from raftsim.server.requests import INVALID, OK, REFUSED, UNKNOWN, UNREACHABLE, Command, Outcome, Query
from raftsim.sim.clients import Clients
from raftsim.sim.sample_requests import Samples
from raftsim.trace.timeline.write_stalls import TimedRequest

_MAX_CONCURRENT: Final = 256  # maximum concurrent requests to a product, one per thread (the rest are queued)


class LiveClients:
    """Implements `sim.clients.Place`.

    `now` returns the scenario time. Clients use `servers` to look up the leader and the zones.
    """

    def __init__(
        self, cluster: LocalCluster, now: Callable[[], float], servers: ServerDirectory, owner_token: str = ""
    ) -> None:
        self._cluster = cluster
        self._now = now
        self._servers = servers
        self._links = ServerLinks(owner_token)
        self._requests: set[asyncio.Task[None]] = set()
        self._closing = False
        self._loop = asyncio.new_event_loop()
        self._pool = ThreadPoolExecutor(_MAX_CONCURRENT)
        self._thread = Thread(target=self._loop.run_forever, name="clients", daemon=True)
        self._thread.start()

    def begin(self, group: ClientGroup, name: str, seed: str, samples: Samples | None) -> LiveClientRun:
        """Start a group's clients."""
        choose = group.choice(self._servers)
        clients = self.call(lambda: Clients(self, group.load(), seed, name=name, choose=choose, samples=samples))
        return LiveClientRun(clients, self)

    def call[T](self, function: Callable[[], T]) -> T:
        """Call `function` on the event loop and return its result."""

        async def wrapper() -> T:
            return function()

        return asyncio.run_coroutine_threadsafe(wrapper(), self._loop).result()

    def request(self, name: str, request: Command | Query, done: Callable[[Outcome], None]) -> RequestTicket:
        """Send a request to a server, without retries."""
        ticket = RequestTicket(done)
        self._loop.call_soon_threadsafe(self._start, name, request, ticket.end, REQUEST_S)
        return ticket

    def close(self) -> None:
        """Cancel all requests and close the connections."""
        asyncio.run_coroutine_threadsafe(self._shut_down(), self._loop).result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._pool.shutdown(cancel_futures=True)
        self._loop.close()

    async def _shut_down(self) -> None:
        self._closing = True
        for task in self._requests:
            task.cancel()
        await asyncio.gather(*self._requests, return_exceptions=True)
        await self._links.close()

    # Implementation of `sim.clients.Place`

    @property
    def names(self) -> tuple[str, ...]:
        return tuple(self._cluster.nodes)

    @property
    def now(self) -> float:
        return self._now()

    def after(self, delay_s: float, callback: Callable[[], None]) -> None:
        self._loop.call_later(delay_s, callback)

    def submit(self, name: str, request: Command | Query, done: Callable[[Outcome], None]) -> None:
        # A client disconnects when it gives up. Otherwise, its abandoned requests would hold up Vault's failover.
        self._start(name, request, done, ANSWER_TIMEOUT_S)

    def _start(self, name: str, request: Command | Query, done: Callable[[Outcome], None], timeout_s: float) -> None:
        """Start sending a request. `timeout_s` only applies to a product, where each request has its own connection."""
        if self._closing:
            return  # the loop is shutting down, so the client no longer needs an outcome
        task = self._loop.create_task(self._send(name, request, done, timeout_s))
        self._requests.add(task)
        task.add_done_callback(self._requests.discard)

    async def _send(
        self, name: str, request: Command | Query, done: Callable[[Outcome], None], timeout_s: float
    ) -> None:
        if isinstance(node := self._cluster.nodes[name], ProductNode):
            done(await self._loop.run_in_executor(self._pool, request_from_product, node, request, timeout_s))
        else:
            done(await self._links.send(node.plan.rpc_address, request))


def request_from_product(node: ProductNode, request: Command | Query, timeout_s: float = REQUEST_S) -> Outcome:
    """Read, write, or delete a key on a product, and return the outcome in the variable store's format.

    An error from a product never guarantees that the request had no effect. Its version numbers aren't positions in a
    single log, so the outcome has no index.
    """
    verb, _, key, *arguments = request.query if isinstance(request, Query) else decode_command(request.data)
    value = None
    version = 0
    try:
        if verb == "get":
            value, version = node.get(key, timeout_s)
        elif verb == "put":
            value = arguments[0][ITEM]
            version = node.put(key, arguments[0][ITEM], arguments[1], timeout_s)
        elif verb == "delete":
            node.delete(key, timeout_s)
        else:
            return Outcome(REFUSED, reason=INVALID)
    except ConnectionRefusedError:
        return Outcome(REFUSED, reason=UNREACHABLE)
    except FAILURES as error:
        return Outcome(UNKNOWN, reason=str(error))
    variable = {"Items": {ITEM: value}, "ModifyIndex": version} if version else None
    result = "conflict" if verb == "put" and not version else "ok"
    return Outcome(OK, {"variable": variable, "index": 0, "result": result})


class LiveClientRun:
    """Implements `ClientRun`."""

    def __init__(self, clients: Clients, live_clients: LiveClients) -> None:
        self._clients = clients
        self._live_clients = live_clients

    @property
    def operations(self) -> list[Operation]:
        return list(self._clients.operations)

    @property
    def idle(self) -> bool:
        return self._live_clients.call(lambda: self._clients.idle)

    def stop(self) -> None:
        self._clients.stop()

    def unanswered(self, skip: int = 0) -> list[tuple[float, float]]:
        return self._live_clients.call(lambda: self._clients.unanswered(skip))

    def requests(self) -> list[TimedRequest]:
        return self._live_clients.call(self._clients.requests)

    def history(self) -> list[Operation]:
        return self._live_clients.call(self._clients.history)
