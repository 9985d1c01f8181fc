"""Users that monitor the cluster or lack a valid token. `HttpApi` checks their responses."""

import json
from contextlib import suppress
from typing import Final

from raftsim.bughunt.agent_swarm.oracle.http_checks import expect_status, parsing
from raftsim.bughunt.agent_swarm.oracle.results import ACCESS
from raftsim.bughunt.agent_swarm.oracle.truth import Call
from raftsim.bughunt.agent_swarm.oracle.user import User
from raftsim.bughunt.agent_swarm.oracle.variable_users import KEYS, variable_url
from raftsim.bughunt.agent_swarm.oracle.writes import FORBIDDEN_ID
from raftsim.client.errors import Refused

_CONFIGURATION: Final = "/v1/operator/raft/configuration"
_MONITORED: Final = {  # paths and their weights
    _CONFIGURATION: 12,
    f"{_CONFIGURATION}?stale": 4,
    "/v1/operator/autopilot/health": 3,
    "/v1/operator/autopilot/configuration": 1,
    "/v1/operator/snapshot": 0.5,
    "/v1/operator/snapshot?stale": 0.5,
    "/v1/status/leader": 3,
    "/v1/status/leader?stale": 1,
    "/v1/status/peers": 2,
    "/v1/raftsim/members": 2,
    "/v1/raftsim/status": 3,
    "/v1/raftsim/status?leader": 1,
    "/v1/agent/self": 2,
    "/v1/agent/members": 1,
    "/v1/agent/health?type=server": 2,
    "/v1/metrics": 1,
}
_PROTECTED_READS: Final = (
    variable_url(KEYS[0]),
    f"{variable_url(KEYS[0])}&stale",
    "/v1/vars?prefix=users",
    _CONFIGURATION,
    f"{_CONFIGURATION}?stale",
    "/v1/agent/self",
)
_FORBIDDEN: Final = (
    *(("GET", path) for path in _PROTECTED_READS),
    ("GET", "/v1/operator/snapshot"),
    ("GET", "/v1/operator/snapshot?stale"),
    ("PUT", variable_url(KEYS[0])),
    ("DELETE", variable_url(KEYS[0])),
    ("PUT", "/v1/var/guest/readable"),
    ("DELETE", "/v1/var/guest/readable"),
    ("GET", "/v1/var/guest/writable"),
    ("DELETE", "/v1/operator/raft/peer?id=missing"),
    ("PUT", "/v1/operator/raft/transfer-leadership?address=10.0.0.1:1"),
)
# This policy nearly allows the forbidden requests.
_RULES: Final = """
operator { policy = "read" }
namespace "default" {
  variables {
    path "guest/readable" { capabilities = ["read"] }
    path "guest/writable" { capabilities = ["write"] }
  }
}
namespace "other" {
  variables {
    path "*" { capabilities = ["read", "write", "destroy"] }
  }
}
"""
_UNKNOWN_SECRET: Final = "ffffffff-ffff-4fff-8fff-ffffffffffff"


class Monitor(User):
    """Reads a random endpoint in each round. After the final repair, all of them must respond."""

    async def act(self) -> None:
        paths = self.rng.choices(list(_MONITORED), list(_MONITORED.values()))
        if self.is_finishing:  # An archive may take longer than the timeout on a slow link.
            paths = [path for path in _MONITORED if "snapshot" not in path]
        for path in paths:
            reply = await self.send("GET", path)
            if not expect_status(self.truth, reply, 200, 429):
                return
        self.succeed(reply.call)


class Guest(User):
    """Sends requests with no token, an unknown token, a limited token, or a token that's created and then deleted."""

    _limited_secret = ""
    _secret = ""
    _accessor = ""  # empty once the token has been deleted

    async def act(self) -> None:
        (action,) = self.rng.choices([self._send_forbidden, self._use_own_token, self._use_client], [12, 6, 1])
        await action()

    def is_stalled(self, _since_s: float) -> bool:
        return False

    async def _create_token(self, **fields: object) -> tuple[str, str]:
        """Return a new token's accessor and secret, which are empty if the request fails."""
        reply = await self.send("PUT", "/v1/acl/token", body=json.dumps(fields).encode())
        if expect_status(self.truth, reply, 200):
            with parsing(self.truth, reply):
                return reply.json()["AccessorID"], reply.json()["SecretID"]
        return "", ""

    async def _send_forbidden(self) -> None:
        if not self._limited_secret:
            policy = json.dumps({"Name": "guest", "Rules": _RULES}).encode()
            if expect_status(self.truth, await self.send("PUT", "/v1/acl/policy/guest", body=policy), 200):
                _, self._limited_secret = await self._create_token(Type="client", Policies=["guest"])
        token = self.rng.choice(["", _UNKNOWN_SECRET, self._limited_secret, self._limited_secret])
        method, path = self.rng.choice(_FORBIDDEN)
        body = json.dumps({"Items": {"id": FORBIDDEN_ID}}).encode() if method == "PUT" else None
        reply = await self.send(method, path, body=body, token=token)
        self.succeed(reply.call)

    async def _use_own_token(self) -> None:
        if self._accessor:
            await self.send("DELETE", f"/v1/acl/token/{self._accessor}")
            self._accessor = ""
        else:
            self._accessor, self._secret = await self._create_token(Type="management")
        await self.disconnect()  # Another server may not have applied the change yet.
        await self.send("GET", self.rng.choice(_PROTECTED_READS), token=self._secret)

    async def _use_client(self) -> None:
        call = Call(self.name, f"get {KEYS[0]}", self.world.now)
        async with self.context.client(self.rpc_addresses(), timeout_s=0.01) as client:
            with suppress(Refused):
                await client.get(KEYS[0].path, stale=True)
                self.truth.fail(ACCESS, call, "was served over the client protocol, although ACLs are enabled")
