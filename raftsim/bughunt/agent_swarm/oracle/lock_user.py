"""A user that competes for a lock. The index of each acquisition is its fencing token."""

import json
from typing import Final

from raftsim.bughunt.agent_swarm.oracle.audit import must_hold
from raftsim.bughunt.agent_swarm.oracle.http_checks import expect_status, parsing
from raftsim.bughunt.agent_swarm.oracle.ledger import Version
from raftsim.bughunt.agent_swarm.oracle.replay import Key, lock_of, without
from raftsim.bughunt.agent_swarm.oracle.variable_checks import require_variable
from raftsim.bughunt.agent_swarm.oracle.variable_users import HttpUser, variable_url
from raftsim.bughunt.agent_swarm.oracle.writes import PREFIX, Lease, Write

LOCK: Final = Key("default", f"{PREFIX}lock")


class LockUser(HttpUser):
    """Also tries to write without the lock or with a lost lock, and sometimes lets the lock expire."""

    _lock_id = ""  # the last lock that it acquired
    _is_holder = False

    async def act(self) -> None:
        if self._is_holder:
            weights = {"renew": 10, "put": 3, "release": 5, "abandon": 1, "get": 1}
        else:
            weights = {"acquire": 12, "put": 2, "delete": 1, "get": 1}
            if self._lock_id:
                weights.update(renew=1, release=1)
        (action,) = self.rng.choices(list(weights), list(weights.values()))
        if action == "acquire":
            await self.acquire()
        elif action == "renew":
            await self.renew()
        elif action == "get":
            await self.read(LOCK, stale=False)
        elif action == "put":
            await self.write(Write("put", LOCK, self.new_items(), lock_id=self._lock_id))
        elif action == "delete":
            await self.write(Write("delete", LOCK))
        else:
            self._is_holder = False
            if action == "release":
                await self.write(Write("release", LOCK, lock_id=self._lock_id))

    async def acquire(self) -> None:
        items = self.new_items()
        if variable := await self.write(Write("acquire", LOCK, items, lock_id=self.rng.choice(["", items["id"]]))):
            self.truth.results.count("lock acquired")
            self._lock_id = lock_of(variable)
            self._is_holder = True

    async def renew(self) -> None:
        body = json.dumps({"Lock": {"ID": self._lock_id}}).encode()
        reply = await self.send("PUT", f"{variable_url(LOCK)}&lock-renew", body=body)
        if not expect_status(self.truth, reply, 200, 404, 409):
            return

        def is_held(version: Version) -> bool:
            return lock_of(version.get(LOCK)) == self._lock_id and reply.json() == without(version.get(LOCK), "Items")

        self.succeed(reply.call)
        self._is_holder = reply.status == 200
        with parsing(self.truth, reply):
            if not self._is_holder:
                require_variable(self.truth, reply.call, LOCK, str(reply), self._may_be_lost)
            elif version := require_variable(self.truth, reply.call, LOCK, str(reply), is_held):
                self.truth.results.count("lock renewed")
                self.shared.requested.leases.append(Lease(reply.call, self._lock_id, version))

    def _may_be_lost(self, version: Version) -> bool:
        return lock_of(version.get(LOCK)) != self._lock_id or not any(
            must_hold(self.truth, lease.call, self.world.now)
            for lease in self.shared.requested.leases
            if lease.lock_id == self._lock_id and lease.version.ledger is version.ledger
        )
