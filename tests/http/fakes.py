"""A fake agent with scripted outcomes, and an HTTP client that returns exact bytes."""

import asyncio
import random
from collections.abc import AsyncGenerator, Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from raftsim.base.address_removal import AddressRemoval
from raftsim.http.server_interface import AclInfo, ApiSettings, OtherRegion
from raftsim.raft.output import Committed
from raftsim.server.change_events import Events
from raftsim.server.node_view import NodeView
from raftsim.server.peer_messages import PEER_PROTOCOL
from raftsim.server.requests import OK, REFUSED, STOPPED, UNKNOWN, Outcome, Request
from raftsim.trace.server_event_buffer import ServerEventBuffer
from tests.network.helpers import FakeTap

TOO_LARGE = "HTTP/1.1 413 Content Too Large"
PATIENCE_S = 60  # longer than any step of these tests takes on a busy machine
NOW_NS = 1_767_323_045_000_000_000
SETTINGS = ApiSettings(dev_mode=False, bootstrap_expect=1, prometheus_metrics=False, ui_enabled=True, allowed_origin="")
NEW_ID = "5b1cd1ab-6a4f-4b6a-8d0c-2f3c0d9e7a11"
ADDRESSES = ("127.0.0.1:4647", "127.0.0.1:4657")


@dataclass
class FakeFaults:
    blocked: frozenset[str] = frozenset()
    dropped: int = 0

    def block(self, peer_ids: Iterable[str]) -> None:
        self.blocked = frozenset(peer_ids)

    @property
    def links(self) -> FakeFaults:
        return self

    def change(self, wishes: Mapping[str, Any]) -> None:
        if "nonsense" in wishes:
            raise ValueError("no such fault")
        self.block(wishes.get("links", ()))

    def report(self) -> dict[str, Any]:
        return {"links": sorted(self.blocked)}

    def active(self):
        return {"blocked": sorted(self.blocked)}


def status_of(role: str = "leader", **changes: Any) -> dict[str, Any]:
    return {
        "id": ADDRESSES[0],
        "name": "n1.global",
        "address": ADDRESSES[0],
        "peer_protocol": PEER_PROTOCOL,
        "role": role,
        "term": 3,
        "vote": None,
        "leader": ADDRESSES[0] if role == "leader" else None,
        "leader_address": ADDRESSES[0] if role == "leader" else "",
        "ready": role == "leader",
        "commit_index": 17,
        "applied_index": 16,
        "last_log_index": 18,
        "last_log_term": 3,
        "snapshot_index": 0,
        "snapshot_term": 0,
        "raft_protocol": 2,
        "last_contact_s": 0.0 if role == "leader" else None,
        "configuration": {
            "index": 1,
            "committed": True,
            "servers": [
                {"id": ADDRESSES[0], "address": ADDRESSES[0], "voter": True, "alive": True},
                {"id": ADDRESSES[1], "address": ADDRESSES[1], "voter": False, "alive": False},
            ],
        },
        "followers": [],
        "autopilot": None,
        **changes,
    }


def member_of(name: str | None = "n1.global", **changes: Any) -> dict[str, Any]:
    """One of `NodeView.members`."""
    found = {
        "id": ADDRESSES[0],
        "address": ADDRESSES[0],
        "name": name,
        "raft_protocol": 2,
        "datacenter": "dc1",
        "build": "0.1.0",
        "nonvoter": False,
        "status": "alive",
    }
    return {**found, **changes}


class FakeNode(NodeView):
    """Reads its facts from a `FakeAgent`."""

    has_data = True
    opaque_index = 0
    has_standard_machine = False
    check_class_snapshot = None
    address_removal = AddressRemoval.WORKS

    def lookup_on_empty_server(self, _secret_digest: str) -> None:
        return None

    def __init__(self, agent: FakeAgent) -> None:
        self._agent = agent

    @property
    def id(self) -> str:
        return str(self._agent.state["id"])

    @property
    def term(self) -> int:
        return int(self._agent.state["term"])

    @property
    def commit_index(self) -> int:
        return int(self._agent.state["commit_index"])

    def acl_replay(self) -> None:
        return None

    def has_member_before(self, _protocol: int) -> bool:
        return False

    def has_initial_config(self, name: str) -> bool:  # noqa: ARG002
        return False

    def status(self, *, measured: bool = True) -> dict[str, Any]:  # noqa: ARG002
        return self._agent.state

    def members(self) -> list[dict[str, Any]]:
        members = [member_of(id=self.id, address=self._agent.state["address"]), *self._agent.others]
        return sorted(members, key=lambda member: (member["name"] or "", member["address"]))

    def state_as_events(self) -> Iterator[tuple[str, object]]:
        yield "commit", Committed(self.commit_index, self._agent.state["role"], self.term)


@dataclass
class FakeAgent:
    """Answers every request with `outcome`, or with `held` set only at `release`, and records the requests."""

    outcome: Outcome = field(default_factory=lambda: Outcome(OK))
    raft_protocol: int = 2
    faults: FakeFaults | None = None
    live_view: str = ""
    acl: AclInfo | None = None
    state: dict[str, Any] = field(default_factory=status_of)
    others: list[dict[str, Any]] = field(default_factory=list)  # members other than this server
    numbers: dict[str, Any] = field(default_factory=dict)  # result of `metrics`
    events: Events = field(default_factory=Events)
    tape: ServerEventBuffer = field(default_factory=lambda: ServerEventBuffer("n1", lambda: NOW_NS / 1e9))
    log: bytes = b""  # first lines for each follower
    taps: list[FakeTap] = field(default_factory=list)
    others_log: dict[str, list[bytes | Exception]] = field(default_factory=dict)  # by address, window by window
    followed: list[tuple[str, str, bool, bool]] = field(default_factory=list)
    asked: list[Request] = field(default_factory=list)
    asking: asyncio.Event = field(default_factory=asyncio.Event)
    held: bool = False
    waiting: list[Callable[[Outcome], None]] = field(default_factory=list)
    gone: list[Callable[[Outcome], None]] = field(default_factory=list)  # callbacks whose clients are gone
    cluster_id: str = "c"
    history_id: str = "h"
    name: str = "n1"
    region: str = "global"
    regions: dict[str, OtherRegion] = field(default_factory=dict)
    datacenter: str = "dc1"
    api_settings: ApiSettings = SETTINGS
    config: dict[str, Any] = field(default_factory=lambda: {"Region": "global", "Server": {"BootstrapExpect": 1}})

    @property
    def node(self) -> FakeNode:
        return FakeNode(self)

    def metrics(self) -> dict[str, Any]:
        return self.numbers

    def follow_log(self, level: str, *, as_json: bool, location: bool) -> FakeTap:
        self.taps.append(FakeTap((level, as_json, location), self.log))
        return self.taps[-1]

    async def follow_log_of(self, address: str, level: str, *, as_json: bool, location: bool) -> AsyncGenerator[bytes]:
        """An empty opening, then the lines in `others_log` for the address. No entry: the connection is refused."""
        if address not in self.others_log:
            raise ConnectionRefusedError
        self.followed.append((address, level, as_json, location))
        yield b""
        for text in self.others_log[address]:
            if isinstance(text, Exception):
                raise text
            yield text
        await asyncio.Event().wait()  # until canceled

    def wall_ns(self) -> int:
        return NOW_NS

    def new_id(self) -> str:
        return NEW_ID

    def jitter(self, max_s: float) -> float:
        return random.uniform(0, max_s)

    def client_request(self, request: Request, done: Callable[[Outcome], None]) -> None:
        self.asked.append(request)
        self.asking.set()
        self.waiting.append(done)
        if not self.held:
            self.release()

    def clients_gone(self, waited: Collection[Callable[[Outcome], None]]) -> None:
        self.gone += [done for done in self.waiting if done in waited]

    def release(self) -> None:
        """Answer all waiting requests, and then again as a stopping node does. The second outcome must not count."""
        self.held = False
        waiting, self.waiting = self.waiting, []
        for done in waiting:
            done(self.outcome)
            done(Outcome(UNKNOWN, reason=STOPPED))

    async def was_asked(self) -> None:
        """Wait for the first request."""
        async with asyncio.timeout(PATIENCE_S):
            await self.asking.wait()


def refused(reason: str, detail: Any = None, *, forwarded: bool = False) -> Outcome:
    return Outcome(REFUSED, reason=reason, detail=detail, forwarded=forwarded)


def unknown(reason: str, *, forwarded: bool = False) -> Outcome:
    return Outcome(UNKNOWN, reason=reason, forwarded=forwarded)


def ok(value: Any = None) -> Outcome:
    return Outcome(OK, value)


def membership(leader: str = ADDRESSES[0], protocol: int = 2, **changes: Any) -> dict[str, Any]:
    """The value of ReadMembership with two members; `changes` apply to the second."""
    first = {
        "id": ADDRESSES[0],
        "address": ADDRESSES[0],
        "name": "n1.global",
        "raft_protocol": protocol,
        "leader": leader == ADDRESSES[0],
        "voter": True,
    }
    second = {**first, "id": ADDRESSES[1], "address": ADDRESSES[1], "leader": False, "voter": False, **changes}
    return {"index": 7, "committed": True, "leader": leader, "servers": [first, second]}


@dataclass
class Reply:
    status: str
    headers: dict[str, str]
    body: bytes


class Client:
    """One connection, which sends raw bytes and parses responses."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader = reader
        self.writer = writer

    @classmethod
    async def connect(cls, port: int) -> Client:
        return cls(*await asyncio.open_connection("127.0.0.1", port))

    def send(self, data: bytes) -> None:
        self.writer.write(data)

    async def reply(self, *, head: bool = False) -> Reply:
        """The next response. `head`: to a HEAD request, so it has no body."""
        async with asyncio.timeout(PATIENCE_S):
            lines = (await self.reader.readuntil(b"\r\n\r\n")).decode("latin-1").split("\r\n")
            pairs: list[tuple[str, str]] = [
                (name, value) for name, _, value in (line.partition(": ") for line in lines[1:-2])
            ]
            vary = [value for name, value in pairs if name == "Vary"]  # the only header that may be repeated
            headers = dict(pairs)
            assert len(headers) == len(pairs) - max(len(vary) - 1, 0), f"a header came twice: {lines}"
            if vary:
                headers["Vary"] = ", ".join(vary)
            length = 0 if head else int(headers.get("Content-Length", "0"))
            return Reply(lines[0], headers, await self.reader.readexactly(length))

    async def whole(self, *, head: bool = False) -> Reply:
        """The next response with its whole body, also if that is sent in chunks."""
        reply = await self.reply(head=head)
        if not head and "Transfer-Encoding" in reply.headers:
            while length := int(await self.reader.readline(), 16):
                reply.body += (await self.reader.readexactly(length + 2))[:-2]
            assert await self.reader.readline() == b"\r\n"
        return reply

    async def closed(self) -> bytes:
        """Wait until the server closes the connection, and return the bytes received before."""
        try:
            async with asyncio.timeout(PATIENCE_S):
                return await self.reader.read()
        finally:
            await self.close()

    async def close(self) -> None:
        self.writer.close()
        try:
            await self.writer.wait_closed()
        except ConnectionError:
            return


async def exchange(port: int, request: str, body: bytes = b"", headers: Collection[str] = ()) -> Reply:
    """Send one request ("GET /path") on a new connection."""
    client = await Client.connect(port)
    host = [] if any(header.startswith("Host: ") for header in headers) else ["Host: x"]
    lines = [f"{request} HTTP/1.1", *host, *headers]
    if body or request.startswith("P"):
        lines.append(f"Content-Length: {len(body)}")
    client.send("\r\n".join([*lines, "", ""]).encode() + body)
    reply = await client.whole(head=request.startswith("HEAD "))
    await client.close()
    return reply
