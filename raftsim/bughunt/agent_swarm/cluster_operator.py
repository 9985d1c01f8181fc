"""The operator's use of the HTTP API. It does only what the manual says that the servers don't do on their own."""

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, contextmanager, nullcontext
from random import Random
from typing import Any, Final, NoReturn
from urllib.parse import urlencode

from raftsim.bughunt.agent_swarm import excuses
from raftsim.bughunt.agent_swarm.cluster_setup import BY_HAND
from raftsim.bughunt.agent_swarm.deployment import Deployment
from raftsim.bughunt.agent_swarm.oracle.oracle import HttpApi, Oracle, Reply
from raftsim.bughunt.agent_swarm.stored_logs import has_data
from raftsim.check.violation import InvariantViolated, Violation
from raftsim.server.requests import UNKNOWN
from raftsim.server.status_types import MemberStatus

DRILL: Final = "drill"
OPERATOR: Final = "operator"  # the name of its host
PROMPT_S: Final = 15.0  # half of the default retry interval
NO_LEADER: Final = "no server reports a committed configuration"
REQUEST_S: Final = 6.0  # longer than a server waits for a leader
HEALTH: Final = "/v1/operator/autopilot/health"
_PROBE: Final = "/v1/var/probe"
_FIRST_POLL_S: Final = 0.1
_SLOWEST_POLL_S: Final = 1.0
_MEMBERS: Final = "/v1/raftsim/members"


class Operator:
    """`rng` belongs to the current step. `waiting_for` says what's keeping that step from finishing."""

    def __init__(self, deployment: Deployment, oracle: Oracle, api: HttpApi) -> None:
        self.deployment = deployment
        self.world = deployment.world
        self.oracle = oracle
        self.rng = Random(self.world.seed)
        self.archive = b""  # the last backup
        self.waiting_for = ""
        self.is_calm = False  # whether the cluster has been repaired
        self._api = api
        self._preferred: Sequence[str] = ()
        self._promoted: set[str] = set()  # IDs
        self._removed: set[str] = set()  # the IDs of retired servers

    # Waiting

    async def until(self, find_problem: Callable[[], Awaitable[str]]) -> None:
        """Call `find_problem` until it returns ""."""
        interval_s = _FIRST_POLL_S
        while problem := await find_problem():
            self.waiting_for = problem
            await asyncio.sleep(interval_s)
            interval_s = min(2 * interval_s, _SLOWEST_POLL_S)
        self.waiting_for = ""

    @asynccontextmanager
    async def within(self, time_s: float, check: str, task: str) -> AsyncIterator[None]:
        """Fail `check` if the block takes longer than `time_s`, plus an allowance for the run's conditions."""
        limit_s = self.deployment.allowing_for_conditions(time_s)
        try:
            async with asyncio.timeout(limit_s):
                yield
        except TimeoutError:
            self.fail(check, f"{task} took more than {limit_s:.0f} s: {self.waiting_for or 'there was no response'}")

    def promptly(self, task: str, extra_s: float = 0.0) -> AbstractAsyncContextManager[None]:
        """Limit the time for a task, unless faults may delay it."""
        return self.within(PROMPT_S + extra_s, DRILL, task) if self.is_calm else nullcontext()

    def fail(self, check: str, message: str) -> NoReturn:
        raise InvariantViolated(Violation(check, self.world.now, "", message))

    # Requests

    async def request(self, method: str, path: str, body: Any = None, *, via: str = "") -> Reply:
        """Send bytes or JSON to a server, by default to any that knows a leader. Bootstraps ACLs if necessary."""
        via = via or self._choose_server()
        content = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        timeout_s = self.deployment.allowing_for_conditions(REQUEST_S)
        reply = await self._api.request(via, method, path, body=content, timeout_s=timeout_s)
        if reply.status == 403:
            secret = json.dumps({"BootstrapSecret": self.oracle.token}).encode()
            await self._api.request(via, "PUT", "/v1/acl/bootstrap", body=secret)
        return reply

    async def insist(
        self, method: str, path: str, body: Any = None, *, via: str = "", statuses: Collection[int] = (200,)
    ) -> Reply:
        """Repeat a request until it succeeds."""
        while (reply := await self.request(method, path, body, via=via)).status not in statuses:
            self.waiting_for = f"{method} {path.partition('?')[0]} on {via or 'any server'} {describe(reply)}"
            await asyncio.sleep(_SLOWEST_POLL_S / 2)
        return reply

    async def find_service_problem(self, names: Sequence[str]) -> str:
        """Return "" if one of these servers serves a write and a read."""
        leader = self.world.leader()
        if leader is None:
            return "there's no leader"
        via = leader if leader in names else self.rng.choice(names)
        for method, body in (("PUT", {"Items": {"data": ""}}), ("GET", None)):
            reply = await self.request(method, _PROBE, body, via=via)
            if reply.status != 200:
                return f"{method} on {via} {describe(reply)}"
        return ""

    async def reconnect(self) -> None:
        await self._api.reconnect()

    @contextmanager
    def using(self, names: Sequence[str]) -> Iterator[None]:
        """Send requests to these servers by default."""
        self._preferred = names
        try:
            yield
        finally:
            self._preferred = ()

    def _choose_server(self) -> str:
        # This stands for a load balancer's health checks. Without them, most of a run would be spent on timeouts.
        running = self._preferred or self.deployment.running
        led = [name for name in running if (status := self.world.status(name)) and status["leader"]]
        return self.rng.choice(led or running or self.deployment.members)

    def peer_query(self, id: str, address: str) -> str:
        by_id = id and (self.rng.random() < 0.5 or address in self.deployment.reused_addresses)
        return urlencode({"id": id} if by_id else {"address": address})

    async def change(self, *changes: tuple[str, str]) -> Reply:
        """Apply (operation, server name) pairs in one step."""
        body = [
            {"op": op, "id": self.deployment.id_of(name), "address": self.world.rpc_address(name)}
            for op, name in changes
        ]
        return await self._request_change("PUT", _MEMBERS, {"changes": body})

    async def _request_change(self, method: str, path: str, body: Any = None) -> Reply:
        self.deployment.unsettled_changes += 1  # The procedure may be abandoned during the request.
        reply = await self.request(method, path, body)
        if reply.outcome != UNKNOWN:
            self.deployment.unsettled_changes -= 1
        return reply

    async def change_until_done(self, *changes: tuple[str, str]) -> None:
        async def find_problem() -> str:
            reply = await self.change(*changes)
            peers = await self.peers()
            roles = {peer["address"]: "voter" if peer["voter"] else "non-voter" for peer in peers}
            if peers and self.deployment.setup.lookup_outlasts_dead_after:
                for op, name in changes:
                    if op == "voter" and self.world.rpc_address(name) not in roles:
                        await self._admit(name, peers)
            is_done = all(roles.get(self.world.rpc_address(name), "remove") == op for op, name in changes)
            return "" if is_done or reply.status == 200 else f"the request {describe(reply)}"

        async with self.promptly("a membership change"):
            await self.until(find_problem)

    async def join(self, name: str, *, via: str = "") -> Reply:
        address = self.world.rpc_address(name)
        if via and not has_data(self.world, via):
            self.deployment.joined_addresses[via].add(address)
        self.deployment.unanswered_joins[address] += 1
        reply = await self.request("PUT", f"/v1/agent/join?address={address}", via=via)
        if reply.status:
            self.deployment.unanswered_joins[address] -= 1
        return reply

    async def remove(self, id: str, address: str) -> Reply:
        return await self._request_change("DELETE", f"/v1/operator/raft/peer?{self.peer_query(id, address)}")

    # Membership

    async def peers(self) -> list[MemberStatus]:
        """Return the servers in the committed configuration, or an empty list if it's unknown."""
        if self.world.leader() is None:
            return []
        reply = await self.request("GET", _MEMBERS)
        return list(reply.json()["servers"]) if reply.status == 200 and reply.json()["committed"] else []

    async def wait_for_leader(self) -> None:
        async def find_problem() -> str:
            return "" if await self.peers() else await self._help_to_elect()

        await self.until(find_problem)

    async def reconcile(self, *, promotes: bool = True) -> str:
        """Take the next steps toward the intended membership, and return what still differs, or ""."""
        deployment = self.deployment
        peers = await self.peers()
        if not peers:
            return await self._help_to_elect()
        self.start_disabled_members()
        listed = {peer["id"] for peer in peers}
        names = [name for name in deployment.members if promotes or deployment.id_of(name) not in listed]
        problems = [problem for name in names if (problem := await self._admit(name, peers))]
        if problems:
            return problems[0]
        ids = set(map(deployment.id_of, deployment.members))
        if "" in ids:
            return "a member has stopped"
        running = set(map(deployment.id_of, deployment.running))
        for peer in sorted(peers, key=lambda peer: peer["id"] in running):  # Removing a dead peer may need a live one.
            if peer["id"] not in ids:
                return await self._remove_retired(peer)
        retired = sorted(deployment.enabled.difference(deployment.members))
        for name in retired:
            deployment.shut_down(name)
        return "a retired server may have rejoined before it stopped" if retired else ""

    async def _remove_retired(self, peer: MemberStatus) -> str:
        """Stop a server that has returned from its last removal. The oracle checks whether it had the right to."""
        deployment = self.deployment
        if peer["id"] in self._removed and not peer["voter"]:
            for name in deployment.running:
                if deployment.id_of(name) == peer["id"]:
                    deployment.shut_down(name)
        reply = await self.remove(peer["id"], peer["address"])
        if reply.status == 200:
            self._removed.add(peer["id"])
        return f"removing {peer['address']} {describe(reply)}"

    def start_disabled_members(self) -> None:
        """Start the servers that an unfinished procedure left down."""
        for name in self.deployment.members:
            if name not in self.deployment.enabled:
                self.deployment.start(name)

    async def _help_to_elect(self) -> str:
        deployment = self.deployment
        self.start_disabled_members()
        outdated = list(filter(deployment.has_outdated_settings, deployment.running))
        # A needless restart could hide a stuck election.
        if outdated and self.world.leader() is None and not deployment.can_elect_unaided():
            for name in outdated:
                deployment.facts[excuses.NEW_SETTINGS] += 1
                deployment.restart(name)
        if deployment.setup.bootstrap == BY_HAND and not deployment.has_had_leader:
            for name in deployment.members[1:]:
                await self.join(deployment.members[0], via=name)
        return NO_LEADER

    async def _admit(self, name: str, peers: list[MemberStatus]) -> str:
        deployment, setup = self.deployment, self.deployment.setup
        id = deployment.id_of(name)
        if not id:
            return f"{name} is down: {self.world.servers[name].halted or 'it was stopped'}"
        peer = next((peer for peer in peers if peer["id"] == id), None)
        if peer is None:
            return await self._add(name, peers)
        if peer["address"] != self.world.rpc_address(name):
            return f"{name} is listed at its old address"
        if peer["voter"]:
            return ""
        if peer["returning"] or (setup.autopilot and not setup.promotes_by_hand):
            return f"{name} hasn't been promoted"
        reply = await self.change(("voter", name))
        if reply.status == 200:
            if id in self._promoted:
                deployment.facts[excuses.PROMOTED_AGAIN] += 1
            self._promoted.add(id)
        return f"promoting {name} {describe(reply)}"

    async def _add(self, name: str, peers: list[MemberStatus]) -> str:
        if self.deployment.needs_new_join_list(name, {peer["id"] for peer in peers}):
            self.deployment.facts[excuses.NEW_SETTINGS] += 1
            self.deployment.restart(name)
            return f"{name} is restarting"
        if self.deployment.asks_to_join(name):
            return f"{name} hasn't joined"
        for peer in peers:
            if peer["address"] == self.world.rpc_address(name):
                if peer["id"] in map(self.deployment.id_of, self.deployment.members):
                    return f"another member is still listed at the address of {name}"
                return f"removing the old ID of {name} {describe(await self.remove(peer['id'], peer['address']))}"
        id = self.deployment.id_of(name)
        if any(id in version.config.members() for version in self.oracle.truth.latest.ledger.versions):
            self.deployment.facts[excuses.ADDED_BACK] += 1
        reply = await (
            self.join(name) if self.deployment.setup.bootstrap == BY_HAND else self.change(("non-voter", name))
        )
        return f"adding {name} {describe(reply)}"


def describe(reply: Reply) -> str:
    if not reply.status:
        return "got no response"
    return f"returned {reply.status} {reply.body[:200].decode(errors='replace')}".strip()
