"""What all simulated users have in common: their pace, their choice of servers, and their progress."""

import asyncio
from abc import ABC, abstractmethod
from contextlib import suppress
from dataclasses import dataclass
from itertools import count
from math import inf
from random import Random
from typing import Any, Final

from raftsim.agent_sim.client_context import ClientContext
from raftsim.bughunt.agent_swarm.oracle.http_api import HttpApi, Shared
from raftsim.bughunt.agent_swarm.oracle.reply import Reply
from raftsim.bughunt.agent_swarm.oracle.request_style import Style
from raftsim.bughunt.agent_swarm.oracle.truth import Call
from raftsim.client.client import Client

_BUSY_S: Final = 1.0  # how long users keep their pace after a change
_BACKOFF: Final = 2
_FINAL_INTERVAL_S: Final = 0.5
_FINAL_TIMEOUT_S: Final = 10.0


@dataclass(frozen=True, slots=True)
class Habits:
    """A user's description. A user works in rounds of up to `burst` concurrent requests.

    `lifetime` is the number of rounds after which it replaces its client or picks another server, or 0 for never.
    `alertness` is the probability that a nudge starts its next round. Some of its values have `value_bytes` of padding.
    """

    kind: str
    seed: int = 0
    interval_s: float = 1.0
    timeout_s: float = 10.0
    lifetime: int = 0
    burst: int = 1
    alertness: float = 0.0
    value_bytes: int = 0
    session: bool = True


class User(ABC):
    """A client program. `succeeded_at` is when it sent its last request that proves progress."""

    api: HttpApi
    context: ClientContext

    def __init__(self, name: str, habits: Habits, shared: Shared) -> None:
        self.name = name
        self.habits = habits
        self.shared = shared
        self.truth = shared.truth
        self.world = shared.truth.world
        self.rng = Random(habits.seed)
        self.succeeded_at = -inf
        self.finishing_since = inf
        self.is_resting = False
        self.last_result = "none"
        self._server = ""
        self._style = Style.draw(self.rng)
        self._wakeup = asyncio.Event()

    @abstractmethod
    async def act(self) -> None:
        """Run one round."""

    async def disconnect(self) -> None:
        self._server = ""

    async def run(self, context: ClientContext) -> None:
        self.context = context
        async with HttpApi(self.shared, context, self.name) as self.api:
            for number in count(1):
                self.rng.seed(f"{self.habits.seed}/{number}")
                await self.act()
                if self.habits.lifetime and number % self.habits.lifetime == 0:
                    await self.disconnect()
                self._wakeup.clear()
                await self._pause(self.next_pause_s())
                await self._rest()

    async def _pause(self, for_s: float | None) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(for_s):
                await self._wakeup.wait()

    async def _rest(self) -> None:
        """Back off while nothing happens to the cluster. Requests are most of a run's cost, and show little then."""
        quiet_s = self.world.now - self.shared.changed_at
        if quiet_s > _BUSY_S and not self.is_finishing:
            self.is_resting = True
            await self._pause(_BACKOFF * quiet_s)
            self.is_resting = False

    def next_pause_s(self) -> float | None:
        if self.is_finishing:  # Users stop after a success, so that the watchers can catch up.
            return _FINAL_INTERVAL_S if self.is_stalled(self.finishing_since) else None
        pause_s = self.habits.interval_s * self.rng.uniform(0.1, 1.9)
        # A client has to be used before it can be idle.
        return min(pause_s, 2.0) if self.succeeded_at == -inf else pause_s

    def nudge(self) -> None:
        rng = Random(f"{self.habits.seed}/{self.world.now:.1f}")
        if not self.is_finishing and rng.random() < self.habits.alertness:
            self.wake()

    def wake(self) -> None:
        self._wakeup.set()

    def finish(self) -> None:
        self.finishing_since = self.world.now
        self.wake()

    @property
    def is_finishing(self) -> bool:
        return self.finishing_since != inf

    @property
    def timeout_s(self) -> float:
        return _FINAL_TIMEOUT_S if self.is_finishing else self.habits.timeout_s

    def is_stalled(self, since_s: float) -> bool:
        return self.succeeded_at < min(since_s, self.finishing_since)

    def succeed(self, call: Call) -> None:
        self.succeeded_at = max(self.succeeded_at, call.sent_at)

    def known_servers(self) -> list[str]:
        """Return the servers that this user may choose. After the final repair, it only chooses members."""
        names = self.shared.addresses or list(self.world.names)
        if not self.is_finishing:
            return names
        latest = self.truth.latest
        members = [
            host
            for host, run in self.truth.running.items()
            if host in names and run.ledger is latest.ledger and run.identity.server_id in latest.config.members()
        ]
        return members or names

    def rpc_addresses(self) -> list[str]:
        return [self.world.rpc_address(name) for name in self.known_servers()]

    def new_client(self) -> Client:
        return self.context.client(self.rpc_addresses(), session=self.habits.session, timeout_s=self.habits.timeout_s)

    async def send(self, method: str, path: str, **options: Any) -> Reply:
        """Send an HTTP request, and switch servers if it fails. The options are those of `HttpApi.request`."""
        if not self._server or self.is_finishing:
            self._server = self.rng.choice(self.known_servers())
        options.setdefault("timeout_s", self.timeout_s)
        reply = await self.api.request(self._server, method, path, style=self._style, **options)
        self.last_result = f"{reply.call} got {reply if reply.status else 'no response'}"
        if reply.status in (0, 403, 500):
            self._server = ""
        return reply
