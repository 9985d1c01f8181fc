"""A user in a second region, whose server forwards the user's writes to the cluster."""

import asyncio
import json
from contextlib import suppress
from typing import Final

import aiohttp

from raftsim.bughunt.agent_swarm.oracle.http_api import Shared
from raftsim.bughunt.agent_swarm.oracle.user import Habits
from raftsim.bughunt.agent_swarm.oracle.variable_checks import check_applied
from raftsim.bughunt.agent_swarm.oracle.variable_users import KEYS, HttpUser, variable_url
from raftsim.bughunt.agent_swarm.oracle.writes import Write
from raftsim.server.requests import OK, REFUSED

_REGION: Final = "global"


class RemoteUser(HttpUser):
    """Bypasses `HttpApi.request`, whose checks assume that the responding server belongs to the cluster."""

    def __init__(self, name: str, habits: Habits, shared: Shared) -> None:
        super().__init__(name, habits, shared)
        self._url = self.world.add_region(f"{name}-region")

    async def act(self) -> None:
        session = self.api.session
        with suppress(aiohttp.ClientError, OSError):
            async with asyncio.timeout(self.timeout_s):
                if await self._put(session) == REFUSED:  # The regions haven't met, or the servers have changed.
                    address = self.rng.choice(self.rpc_addresses())
                    (await session.put(f"{self._url}/v1/agent/join?address={address}")).release()

    async def _put(self, session: aiohttp.ClientSession) -> str:
        write = Write("put", self.rng.choice(KEYS), self.new_items())
        call = self.begin(write)
        url = f"{self._url}{variable_url(write.key)}&region={_REGION}"
        body = json.dumps({"Items": write.items})
        async with session.put(url, data=body, headers={"X-Nomad-Token": self.shared.token}) as response:
            text = await response.text()
        self.settle(write, OK if response.ok else response.headers.get("X-Raft-Outcome", REFUSED))
        if response.ok:
            self.truth.results.count("forwarded write")
            check_applied(self.truth, call, write, json.loads(text))
        return write.outcome

    def is_stalled(self, _since_s: float) -> bool:
        """The other region has no deadline for finding servers that have moved or been replaced."""
        return False
