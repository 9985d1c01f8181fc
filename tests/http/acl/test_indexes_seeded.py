"""Whenever a response changes, its index is higher and a blocking query for it returns."""

import asyncio
import json
from random import Random
from typing import Any, NamedTuple

import pytest

from raftsim.agent_sim.world import AgentWorld
from tests.depth import scaled

STEPS = 70
NAMESPACES = ("default", "team", "other")
POLICIES = ("anonymous", "p", "q")
RULES = (
    'node { policy = "read" }',
    'node_pool "*" { policy = "read" }',
    *(
        f'namespace "{name}" {{ variables {{ path "*" {{ capabilities = ["read"] }} }} }}'
        for name in (*NAMESPACES, "*")
    ),
)
BLOCKING = (
    "/v1/vars?namespace=*",
    "/v1/vars?namespace=team&prefix=a",
    "/v1/namespaces?",
    "/v1/namespace/team?",
    "/v1/acl/policies?",
    "/v1/acl/policy/self?",
    "/v1/acl/roles?",
    "/v1/node/pools?",
)
FOR_MANAGEMENT = ("/v1/var/a?", "/v1/acl/tokens?", "/v1/acl/policy/p?", "/v1/operator/keyring/keys?")
NEVER_BLOCKING = ("/v1/acl/token/self?", "/v1/acl/role/name/r?", "/v1/operator/scheduler/configuration?")


class Reply(NamedTuple):
    status: int
    body: bytes
    index: int


class Run:
    def __init__(self, http: Any, url: str, rng: Random) -> None:
        self.http, self.url, self.rng = http, url, rng
        self.management = ""
        self.token: dict[str, Any] = {}
        self.backup = b""
        self.changed: set[str] = set()

    async def send(self, method: str, path: str, body: object = None, token: str | None = None) -> Reply:
        data = body if body is None or isinstance(body, bytes) else json.dumps(body)
        headers = {"X-Nomad-Token": self.management if token is None else token}
        async with self.http.request(method, self.url + path, data=data, headers=headers) as response:
            return Reply(response.status, await response.read(), int(response.headers.get("X-Nomad-Index", 0)))

    async def write(self) -> str:
        """Make a random write, which may be rejected, and return its kind."""
        choice = self.rng.choice
        namespace, policy = choice(NAMESPACES), choice(POLICIES)
        variable = f"/v1/var/{choice('ab')}?namespace={namespace}"
        role = choice([{}, *json.loads((await self.send("GET", "/v1/acl/roles")).body)])
        role_body = {"ID": role.get("ID", ""), "Name": choice("rst"), "Policies": [{"Name": policy}]}
        grants = {"Type": "client", "Policies": [policy], "Roles": [{"ID": role["ID"]}] if role else []}
        own = f"/v1/acl/token/{self.token['AccessorID']}"
        lock = {"Lock": {"ID": "11111111-2222-3333-4444-555555555555", "TTL": "1h"}}
        writes: list[tuple[str, str, object]] = [
            *2 * [("PUT", variable, {"Items": {"k": "v"}})],
            *3 * [("DELETE", variable, None)],
            ("PUT", f"{variable}&lock-acquire", lock),
            ("PUT", f"{variable}&lock-release", {"Lock": {"ID": lock["Lock"]["ID"]}}),
            ("PUT", "/v1/namespace", {"Name": namespace, "Description": choice("xy")}),
            ("DELETE", f"/v1/namespace/{namespace}", None),
            *3 * [("PUT", f"/v1/acl/policy/{policy}", {"Name": policy, "Rules": choice(RULES)})],
            ("DELETE", f"/v1/acl/policy/{policy}", None),
            *3 * [("PUT", "/v1/acl/role", role_body)],
            ("DELETE", f"/v1/acl/role/{role.get('ID')}", None),
            *3 * [("PUT", own, {"AccessorID": self.token["AccessorID"], **grants})],
            ("PUT", own, {"AccessorID": self.token["AccessorID"], "Type": "management"}),
            ("PUT", "/v1/acl/token", grants),
            ("PUT", "/v1/operator/keyring/rotate", None),
            ("PUT", "/v1/operator/scheduler/configuration", {"PauseEvalBroker": choice([True, False])}),
            ("PUT", "/v1/operator/snapshot", self.backup),
        ]
        method, path, body = choice(writes)
        assert (await self.send(method, path, body)).status != 403
        return f"{method} {path}"

    async def check(self) -> None:
        self.management = json.loads((await self.send("PUT", "/v1/acl/bootstrap")).body)["SecretID"]
        self.token = json.loads((await self.send("PUT", "/v1/acl/token", {"Type": "client", "Policies": ["p"]})).body)
        self.backup = (await self.send("GET", "/v1/operator/snapshot")).body
        tokens = (self.management, self.token["SecretID"], "")
        reads = [(path, token) for path in (*BLOCKING, *NEVER_BLOCKING) for token in tokens]
        reads += [(path, self.management) for path in (*FOR_MANAGEMENT, f"/v1/acl/token/{self.token['AccessorID']}?")]
        before = await self.read_all(reads)
        for _ in range(STEPS):
            watches = [
                asyncio.create_task(self.send("GET", f"{path}&index={reply.index}", token=token))
                for (path, token), reply in zip(reads, before, strict=True)
            ]
            await asyncio.sleep(0.5)
            write = await self.write()
            await asyncio.sleep(0.5)
            after = await self.read_all(reads)
            for (path, _token), old, new, watch in zip(reads, before, after, watches, strict=True):
                if old.body != new.body and 403 not in (old.status, new.status):
                    self.changed.add(path)
                    assert new.index > old.index, f"{write} changed {path}, but not its index"
                    assert watch.done(), f"{write} changed {path}, but its blocking query didn't return"
                watch.cancel()
            await asyncio.wait(watches)
            before = after

    async def read_all(self, reads: list[tuple[str, str]]) -> list[Reply]:
        return [await self.send("GET", path, token=token) for path, token in reads]


def changed_paths(seed: int) -> set[str]:
    async def program(context: Any) -> set[str]:
        async with context.http() as http:
            run = Run(http, world.url("n1"), Random(seed))
            await run.check()
            return run.changed

    with AgentWorld(1, seed=seed, config={"acl.enabled": True, "server.encrypt": None}) as world:
        assert world.run_until(lambda: world.leader() is not None, 60)
        changed: set[str] = world.call(program, within_s=3600)
        return changed


@pytest.mark.integration
def test_changed_response_has_a_higher_index() -> None:
    changed = set().union(*map(changed_paths, range(scaled(8, at_least=3))))
    assert changed >= {*BLOCKING, *FOR_MANAGEMENT, *NEVER_BLOCKING}
