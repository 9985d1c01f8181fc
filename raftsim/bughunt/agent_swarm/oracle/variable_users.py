"""Users that read and write a few shared variables, through the HTTP API or the asyncio client."""

import asyncio
import json
from abc import abstractmethod
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from itertools import count
from typing import Any, Final

from raftsim.bughunt.agent_swarm.oracle.http_api import Shared
from raftsim.bughunt.agent_swarm.oracle.http_checks import expect_status, parsing
from raftsim.bughunt.agent_swarm.oracle.replay import Document, Key, lock_of
from raftsim.bughunt.agent_swarm.oracle.results import RETRIES
from raftsim.bughunt.agent_swarm.oracle.truth import Call
from raftsim.bughunt.agent_swarm.oracle.user import Habits, User
from raftsim.bughunt.agent_swarm.oracle.variable_checks import (
    Listing,
    check_applied,
    check_conflict,
    check_list,
    check_read,
)
from raftsim.bughunt.agent_swarm.oracle.writes import CONFLICT, LOCK_TIMES, PREFIX, Lease, Write
from raftsim.client.client import Client
from raftsim.client.errors import Conflict, Refused, Unknown
from raftsim.client.settings import ClientSettings
from raftsim.client.variables import Variable
from raftsim.machine.sessions import FORGOTTEN, UNKNOWN_SESSION, Limits
from raftsim.server.requests import OK, REFUSED, UNKNOWN

DATA: Final = f"{PREFIX}data/"
KEYS: Final = (*(Key("default", DATA + name) for name in ("a", "ab", "c")), Key("team", DATA + "a"))
_SMALL_RESULT_BYTES: Final = Limits().result_bytes // Limits().results


class VariableUser(User):
    """Chooses random requests, which a subclass sends. `indexes` has the last modify indexes that it has seen."""

    def __init__(self, name: str, habits: Habits, shared: Shared) -> None:
        super().__init__(name, habits, shared)
        self.indexes: dict[Key, int] = {}
        self._numbers = count(1)

    @abstractmethod
    async def read(self, key: Key, *, stale: bool) -> None: ...

    @abstractmethod
    async def read_list(self, listing: Listing, *, stale: bool) -> None: ...

    @abstractmethod
    async def write(self, write: Write) -> object: ...

    async def act(self) -> None:
        if self.is_finishing:
            await asyncio.gather(*(self.read(key, stale=False) for key in KEYS))
            if self.rng.random() < 0.5:  # Watchers must also notice deletions.
                await self.write(Write("delete", self.rng.choice(KEYS)))
            await self.write(Write("put", self.rng.choice(KEYS), self.new_items()))
        else:
            size = self.rng.choice([1, 1, self.habits.burst])
            await asyncio.gather(*(self._send_random_request() for _ in range(size)))

    async def _send_random_request(self) -> None:
        rng = self.rng
        key = rng.choice(KEYS)
        stale = rng.random() < 0.25
        cas = rng.choice([None, None, None, 0, self.indexes.get(key), self.indexes.get(key)])
        (kind,) = rng.choices(["put", "delete", "get", "list"], [9, 2, 7, 2])
        if kind == "put":
            await self.write(Write("put", key, self.new_items(), cas))
        elif kind == "delete":
            await self.write(Write("delete", key, cas=cas))
        elif kind == "get":
            await self.read(key, stale=stale)
        else:
            await self.read_list(Listing(rng.choice([key.namespace, "*"]), rng.choice([DATA, key.path])), stale=stale)

    def new_items(self) -> dict[str, str]:
        items = {"id": f"{self.name}-{next(self._numbers)}"}
        if self.rng.random() < 0.15:
            items["padding"] = '<é\n"\\' + self.rng.randbytes(self.habits.value_bytes // 2).hex()
        return items

    def begin(self, write: Write) -> Call:
        call = self.shared.requested.writes[write] = Call(self.name, str(write), self.world.now)
        return call

    def settle(self, write: Write, outcome: str) -> None:
        self.truth.results.count(f"write {outcome}")
        write.outcome = outcome
        if outcome != UNKNOWN:
            write.settled_at = self.world.now
        if outcome in (OK, CONFLICT):
            self.succeed(self.shared.requested.writes[write])


class HttpUser(VariableUser):
    async def read(self, key: Key, *, stale: bool) -> None:
        reply = await self.send("GET", variable_url(key) + self._read_options(stale=stale))
        if expect_status(self.truth, reply, 200, 404):
            with parsing(self.truth, reply):
                variable = reply.json() if reply.status == 200 else {}
                check_read(self.truth, reply.call, key, variable, reply.index)
                self.indexes[key] = variable.get("ModifyIndex", 0)

    async def read_list(self, listing: Listing, *, stale: bool) -> None:
        listing = replace(listing, per_page=self.rng.choice([0, 1, 2]))
        for _ in KEYS:
            reply = await self.send("GET", list_url(listing) + self._read_options(stale=stale))
            next_token = reply.headers.get("X-Nomad-Nexttoken", "")
            if expect_status(self.truth, reply, 200):
                with parsing(self.truth, reply):
                    check_list(self.truth, reply.call, listing, reply.json(), reply.index, next_token)
            if not next_token:
                return
            listing = replace(listing, start=next_token)

    def _read_options(self, *, stale: bool) -> str:
        return self.rng.choice(["&stale", "&stale=true"] if stale else ["", "", "&stale=false", "&pretty"])

    async def write(self, write: Write) -> Document:
        """Send a write, and return the new variable, or {} if there's none."""
        self.begin(write)
        method, url, body = _http_request(write)
        reply = await self.send(method, url, body=body)
        call = self.shared.requested.writes[write] = replace(reply.call, text=str(write))
        had_no_lock = reply.status == 500 and "variable doesn't" in reply.text
        self.settle(write, CONFLICT if reply.status == 409 or had_no_lock else reply.outcome)
        with parsing(self.truth, reply):
            if had_no_lock:
                check_conflict(self.truth, call, write, 0)
            elif reply.status == 409:
                check_conflict(self.truth, call, write, reply.json()["ModifyIndex"], reply.json())
            elif expect_status(self.truth, reply, 204 if write.kind == "delete" else 200):
                variable: Document = reply.json() if reply.body else {}
                version = check_applied(self.truth, call, write, variable, reply.index)
                if version is not None and write.kind == "acquire":
                    self.shared.requested.leases.append(Lease(call, lock_of(variable), version))
                self.indexes[write.key] = variable.get("ModifyIndex", 0)
                return variable
        return {}


class ClientUser(VariableUser):
    """Keeps its client for as long as its habits say, unless the client has no member's address at the end."""

    _client: Client | None = None

    async def act(self) -> None:
        if self._client is not None and self.is_finishing and self._addresses.isdisjoint(self.rpc_addresses()):
            await self.disconnect()
        if self._client is None:
            self._client = self.new_client()
            self._addresses: set[str] = set(self.rpc_addresses())
            self._creation = Call(self.name, "connect", self.world.now)
        await super().act()

    async def disconnect(self) -> None:
        client, self._client = self._client, None
        if client is not None:
            await client.close()

    async def read(self, key: Key, *, stale: bool) -> None:
        call = Call(self.name, f"get {key}", self.world.now, stale=stale)
        async with self._calling(call) as client:
            variable = as_document(await client.get(key.path, namespace=key.namespace, stale=stale))
            check_read(self.truth, call, key, variable)
            self.indexes[key] = variable.get("ModifyIndex", 0)

    async def read_list(self, listing: Listing, *, stale: bool) -> None:
        call = Call(self.name, f"list {listing.namespace}:{listing.prefix}", self.world.now, stale=stale)
        async with self._calling(call) as client:
            variables = await client.list(listing.prefix, namespace=listing.namespace, stale=stale)
            check_list(self.truth, call, listing, [as_document(variable) for variable in variables])

    async def write(self, write: Write) -> None:
        call = self.begin(write)
        async with self._calling(call, write) as client:
            try:
                variable = as_document(await _client_write(client, write))
            except Conflict as conflict:
                self.settle(write, CONFLICT)
                check_conflict(self.truth, call, write, conflict.index)
                self.indexes[write.key] = conflict.index
                return
            self.settle(write, OK)
            version = check_applied(self.truth, call, write, variable)
            self.indexes[write.key] = variable.get("ModifyIndex", 0)
            if version is not None and version.ledger is not self.truth.histories(self._creation)[0]:
                self.truth.results.count("client outlived its history")

    @asynccontextmanager
    async def _calling(self, call: Call, write: Write | None = None) -> AsyncIterator[Client]:
        """Handle a call's errors, and occasionally cancel it, which must not affect other calls."""
        assert self._client is not None
        cancels = not self.is_finishing and self.rng.random() < 0.04
        self.last_result = f"{call} is in progress"
        try:
            async with asyncio.timeout(self.rng.choice([0.0005, 0.003, 0.5]) if cancels else None) as timeout:
                yield self._client
        except TimeoutError:
            if not timeout.expired():
                raise
        except (Refused, Unknown) as error:
            self.last_result = f"{call} raised {error!r}"
            if write is not None:
                self.settle(write, REFUSED if isinstance(error, Refused) else UNKNOWN)
            if not self._may_raise(error, call, is_write=write is not None):
                self.truth.fail(RETRIES, call, f"raised {error!r} with a timeout of {self.habits.timeout_s} s")

    def _may_raise(self, error: Refused | Unknown, call: Call, *, is_write: bool) -> bool:
        if isinstance(error, Unknown):
            if not is_write or not self.habits.session:
                return is_write
            if error.reason == UNKNOWN_SESSION:
                return len(self.truth.histories(self._creation)) > 1 or bool(self.shared.requested.restores)
            if error.reason == FORGOTTEN:  # Large results evict the results of other pending writes.
                # The result of a conflict is the current variable, which another user may have written.
                writes = self.shared.requested.writes
                return any(len(write.items.get("padding", "")) > _SMALL_RESULT_BYTES for write in writes)
        return has_timed_out(self, call.sent_at)


def has_timed_out(user: User, since_s: float) -> bool:
    """Return whether a client has retried for long enough to give up."""
    return user.world.now - since_s >= user.habits.timeout_s - ClientSettings().retry_max_s


def variable_url(key: Key) -> str:
    return f"/v1/var/{key.path}?namespace={key.namespace}"


def list_url(listing: Listing) -> str:
    page = f"&per_page={listing.per_page}&next_token={listing.start}" if listing.per_page else ""
    return f"/v1/vars?namespace={listing.namespace}&prefix={listing.prefix}{page}"


def as_document(variable: Variable | None) -> Document:
    if variable is None:
        return {}
    metadata = {
        "Namespace": variable.namespace,
        "Path": variable.path,
        "CreateIndex": variable.create_index,
        "CreateTime": variable.create_time_ns,
        "ModifyIndex": variable.modify_index,
        "ModifyTime": variable.modify_time_ns,
    }
    return {**metadata, "Items": variable.items} if variable.items else metadata


def _http_request(write: Write) -> tuple[str, str, bytes | None]:
    url = variable_url(write.key) + ("" if write.cas is None else f"&cas={write.cas}")
    if write.kind == "delete":
        return "DELETE", url, None
    body: dict[str, Any] = {"Items": write.items} if write.items else {}
    if write.kind == "acquire":
        body["Lock"] = {"ID": write.lock_id, **LOCK_TIMES}
    elif write.lock_id:
        body["Lock"] = {"ID": write.lock_id}
    return "PUT", url if write.kind == "put" else f"{url}&lock-{write.kind}", json.dumps(body).encode()


async def _client_write(client: Client, write: Write) -> Variable | None:
    namespace, path = write.key
    if write.kind == "delete":
        await client.delete(path, write.cas, namespace=namespace)
        return None
    if write.cas is None:
        return await client.put(path, write.items, namespace=namespace)
    return await client.cas(path, write.items, write.cas, namespace=namespace)
