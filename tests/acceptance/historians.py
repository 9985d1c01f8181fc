"""Clients that record their requests and answers, with times of one clock, for the checkers in raftsim/check."""

import asyncio
import time
from collections import Counter, defaultdict
from collections.abc import Sequence
from contextlib import AsyncExitStack
from random import Random
from typing import Any

from raftsim.check import OK, Map, Operation, linearizable
from raftsim.check.client_history.client_guarantees import exactly_once, freshness, lost_writes
from raftsim.client import Client, Refused, Unknown
from raftsim.client.settings import ClientSettings
from raftsim.server.requests import Command, Query
from raftsim.sim.workload import Mix, Script

# After `answer_timeout_s` without a response, the client disconnects and retries on another server.
PATIENT = ClientSettings(timeout_s=30.0, answer_timeout_s=1.5)
IMPATIENT = ClientSettings(timeout_s=1.0, answer_timeout_s=0.5)  # also sees refused and unknown outcomes


class Historian:
    """One client with a session, and its history. Each step uses one of the mixes, all with equal probability."""

    def __init__(self, name: str, client: Client, mixes: Sequence[Mix], seed: int) -> None:
        self.history: list[Operation] = []
        self.outcomes: Counter[str] = Counter()
        self._client = client
        self._rng = Random(f"{seed}/{name}")
        self._scripts = [Script(f"{name}/{n}", mix, self._rng) for n, mix in enumerate(mixes)]

    async def step(self) -> None:
        """Send one random operation. A failure is recorded as its outcome and raises nothing."""
        script = self._rng.choice(self._scripts)
        await self._ask(script, *script.next(time.monotonic()))

    async def put(self, key: str) -> bool:
        """Write a new value. Like `get`, returns whether the operation succeeded."""
        return await self._ask(self._scripts[0], *self._scripts[0].put(key, time.monotonic()))

    async def get(self, key: str) -> bool:
        return await self._ask(self._scripts[0], *self._scripts[0].get(key, time.monotonic()))

    async def _ask(self, script: Script, operation: Operation, request: Command | Query) -> bool:
        """Send the request and record the operation. A refused operation had no effect, so the history omits it."""
        client = self._client
        try:
            answer = await (
                client.command(request.data) if isinstance(request, Command) else client.query(request.query)
            )
        except Refused:
            self.outcomes["refused"] += 1
            return False
        except Unknown:
            self.outcomes["unknown"] += 1
            self.history.append(operation)
            return False
        script.answered(operation, answer, time.monotonic())
        self.outcomes["ok"] += 1
        self.history.append(operation)
        return True


async def historian(
    stack: AsyncExitStack,
    addresses: Sequence[str],
    name: str,
    settings: ClientSettings,
    mixes: Sequence[Mix],
    seed: int,
) -> Historian:
    """Create a historian with its own client, which closes with `stack`."""
    client = await stack.enter_async_context(Client(addresses, settings=settings))
    return Historian(name, client, mixes, seed)


async def until_all_succeed(clients: Sequence[Historian], key: str, within_s: float) -> None:
    """Let every client write and read `key`, and repeat both until they succeed. Raises TimeoutError."""

    async def once(historian: Historian) -> None:
        while True:
            if await historian.put(key) and await historian.get(key):
                return

    async with asyncio.timeout(within_s):
        await asyncio.gather(*map(once, clients))


async def work_beside(changes: asyncio.Task[Any], client: Historian) -> None:
    """Send operations until `changes` is done."""
    while not changes.done():
        await client.step()


def check_history(history: Sequence[Operation], reader: Historian) -> tuple[list[str], dict[str, Any]]:
    """Check the history. `reader` has read every key at the end.

    Returns the violations as sentences, and the linearizability verdicts with their CPU time and the number of lost
    writes. Keys with different prefixes have separate histories, since no operation uses keys of both.
    """
    began = time.process_time()
    problems: list[str] = []
    told: dict[str, Any] = {}
    parts: defaultdict[str, list[Operation]] = defaultdict(list)
    for operation in history:
        parts[operation.key.rpartition("/")[0]].append(operation)
    for prefix, part in parts.items():
        history_result = linearizable(part, Map())
        told[prefix] = str(history_result)
        if history_result.verdict != OK or history_result.order:
            problems.append(f"{history_result} {history_result.order}")
    told["seconds"] = round(time.process_time() - began, 1)
    final = {operation.key: operation.output for operation in reader.history}
    at = max(operation.returned or 0.0 for operation in reader.history)
    lost = list(lost_writes(history, final, at, Map()))
    told["lost"] = len(lost)
    found = [*freshness(history, Map()), *exactly_once(history, Map()), *lost]
    return problems + [str(violation) for violation in found], told
