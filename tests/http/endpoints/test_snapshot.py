"""Test saving and restoring snapshots over HTTP, including large bodies and cleanup after interruptions."""

import asyncio
import base64
import io
import os
import sys
import threading
from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterator
from hashlib import sha256
from pathlib import Path
from uuid import UUID

import pytest

from raftsim.http import background_work
from raftsim.http.background_work import MAX_TRANSFERS
from raftsim.http.endpoints import snapshot
from raftsim.http.http_server import HttpServer
from raftsim.machine.acl_records import MANAGEMENT
from raftsim.machine.continuity import prepare_restore_command
from raftsim.machine.standard import standard_machine
from raftsim.network.limits import HttpLimits
from raftsim.raft.config import of
from raftsim.raft.log import SnapshotMeta
from raftsim.scenario.simulated.sim_agent import SimAcl
from raftsim.server.requests import (
    INVALID,
    LEADERSHIP_LOST,
    NO_LEADER,
    STOPPED,
    Command,
    Outcome,
    Query,
    ReadMembership,
    ReadState,
    Request,
    RestoreStep,
    StateSnapshot,
)
from raftsim.server.storage import file_system
from tests.http.contract import REFUSED, TEXT, UNKNOWN, Case, check, names
from tests.http.fakes import PATIENCE_S, Client, FakeAgent, FakeNode, Reply, ok, refused, unknown
from tests.http.test_responder import REGIONS, rest
from tests.polling import eventually
from tests.server.storage.craft import archive, members, meta

PATH = "/v1/operator/snapshot"
GET = f"GET {PATH} HTTP/1.1\r\nHost: x\r\n\r\n".encode()
PUT = f"PUT {PATH} HTTP/1.1\r\nHost: x\r\n".encode()
CHUNKED = b"Transfer-Encoding: chunked\r\n\r\n"
META = SnapshotMeta(7, 3, of("a"), 1)
NO_GZIP = "failed to decompress snapshot: gzip: invalid header"
FAILED = "failed to restore from snapshot: "
BAD_MIN_INDEX = "min_index must be an integer from 0 to 4503599627370496, got "


def open_files() -> list[str]:
    found = []
    for entry in os.scandir("/proc/self/fd") if sys.platform == "linux" else ():
        try:
            found.append(os.readlink(entry.path))
        except FileNotFoundError:
            continue  # the descriptor that reads this directory
    return [path for path in found if "(deleted)" in path]


@pytest.fixture(autouse=True)
async def no_leaks() -> AsyncIterator[None]:
    """Check that no task or open file outlives the server."""
    before = Counter(open_files())
    yield
    assert asyncio.all_tasks() == {asyncio.current_task()}
    assert Counter(open_files()) <= before  # An earlier test's file may close at any time.


@pytest.fixture(autouse=True)
def without_acl_bootstrap(agent: FakeAgent) -> None:
    request = agent.client_request
    agent.client_request = lambda asked, done: (
        done(ok({"index": 0})) if asked == Query(("acl-bootstrap",)) else request(asked, done)
    )


def restored_state(agent: FakeAgent) -> bytes:
    """Return the restored state, reassembled from the parts that the node received."""
    return b"".join(request.data[13:] for request in agent.asked if isinstance(request, RestoreStep))


def accepted() -> Outcome:
    return ok({"index": 9, "refused": ""})


def state(*parts: bytes) -> Outcome:
    return ok(StateSnapshot(META, iter(parts)))


async def start_request(server: HttpServer, data: bytes) -> Client:
    client = await Client.connect(server.port)
    client.send(data)
    return client


def sized(body: bytes) -> bytes:
    return PUT + b"Content-Length: %d\r\n\r\n" % len(body) + body


def chunked(body: bytes, size: int) -> bytes:
    pieces = [body[start : start + size] for start in range(0, len(body), size)]
    return PUT + CHUNKED + b"".join(b"%x\r\n%b\r\n" % (len(piece), piece) for piece in pieces) + b"0\r\n\r\n"


STALE = ReadState(stale=True)
CASES = [
    Case(f"GET {PATH}?region=mars", 500, "No path to region", TEXT),
    Case(f"PUT {PATH}?region=mars", 500, "No path to region", TEXT),
    Case(f"PUT {PATH}?min_index=-1", 400, f'{BAD_MIN_INDEX}"-1"', TEXT),
    Case(f"PUT {PATH}?min_index=", 400, f'{BAD_MIN_INDEX}""', TEXT),
    Case(f"PUT {PATH}?min_index=4503599627370497", 400, f'{BAD_MIN_INDEX}"4503599627370497"', TEXT),
    Case(f"GET {PATH}?wait=5", 400, "Invalid wait time", TEXT),
    Case(f"GET {PATH}", 500, "No cluster leader", REFUSED, asks=ReadState(), outcome=refused(NO_LEADER)),
    Case(f"GET {PATH}?stale", 500, "raft is already shutdown", REFUSED, asks=STALE, outcome=refused(STOPPED)),
    Case(f"PUT {PATH}", 500, f"{FAILED}failed to decompress snapshot: EOF", TEXT, ReadMembership()),
    Case(f"POST {PATH}", 500, f"{FAILED}{NO_GZIP}", TEXT, ReadMembership(), send="no gzip"),
    Case(f"PUT {PATH}", 500, "No cluster leader", REFUSED, ReadMembership(), refused(NO_LEADER), send="no gzip"),
    Case(f"PUT {PATH}?min_index=4503599627370496", 500, f"{FAILED}{NO_GZIP}", TEXT, ReadMembership(), send="no gzip"),
]


@pytest.mark.parametrize("case", CASES, ids=names)
async def test_contract(server: HttpServer, agent: FakeAgent, case: Case) -> None:
    await check(server, agent, case)


async def test_saved_snapshot_has_a_digest_and_the_connection_stays_open(server: HttpServer, agent: FakeAgent) -> None:
    parts = [os.urandom(1 << 20), os.urandom(300_000)]
    agent.outcome = state(*parts)
    client = await start_request(server, GET + REGIONS)
    reply = await client.reply()
    body = await rest(client)
    assert reply.status == "HTTP/1.1 200 OK"
    assert reply.headers["Digest"] == "sha-256=" + base64.b64encode(sha256(body).digest()).decode()
    assert reply.headers["Content-Type"] == "application/x-gzip"
    assert members(body)["state.bin"].endswith(b"".join(parts))
    assert (await client.reply()).body == b'["global"]'
    await client.close()


@pytest.mark.parametrize("framed", [sized, lambda body: chunked(body, 100_000), lambda body: chunked(body, 3 << 20)])
async def test_restore_is_exempt_from_default_body_limit(
    server: HttpServer, agent: FakeAgent, framed: Callable[[bytes], bytes]
) -> None:
    whole = os.urandom(5 << 20)
    agent.outcome = accepted()
    client = await start_request(server, framed(archive(whole)) + REGIONS)
    reply = await client.reply()
    assert (reply.status, reply.body) == ("HTTP/1.1 200 OK", b"")
    assert "Content-Type" not in reply.headers
    assert restored_state(agent) == whole
    assert (await client.reply()).body == b'["global"]'
    await client.close()


@pytest.mark.parametrize(("query", "min_index"), [(b"", 10), (b"?min_index=3", 10), (b"?min_index=500", 500)])
async def test_restore_continues_above_the_archives_index(
    server: HttpServer, agent: FakeAgent, query: bytes, min_index: int
) -> None:
    agent.outcome = accepted()
    client = await start_request(server, sized(archive()).replace(b" HTTP/1.1", query + b" HTTP/1.1", 1))
    assert (await client.reply()).status == "HTTP/1.1 200 OK"
    assert agent.asked[-2] == Command(prepare_restore_command(min_index, same_history=False))
    await client.close()


@pytest.mark.parametrize(("history_id", "same_history"), [("h", True), ("earlier", False), ("recovered", False)])
async def test_restore_recognizes_an_archive_from_its_own_history(
    server: HttpServer, agent: FakeAgent, history_id: str, same_history: bool
) -> None:
    agent.outcome = state(b"state")
    client = await start_request(server, GET)
    await client.reply()
    saved = await rest(client)
    agent.history_id = history_id
    agent.outcome = accepted()
    client.send(sized(saved))
    assert (await client.reply()).status == "HTTP/1.1 200 OK"
    assert agent.asked[-2] == Command(prepare_restore_command(META.index + 1, same_history=same_history))
    await client.close()


async def test_stale_save_rechecks_token_after_reading_state(server: HttpServer, agent: FakeAgent) -> None:
    token = {"type": MANAGEMENT, "accessor": "a", "policies": [], "expires_ns": 0}
    lookup: dict[str, object] = {"token": token, "policies": {}, "texts": [], "missing": [], "changed": 1}

    def respond(request: Request, done: Callable[[Outcome], None]) -> None:
        if request == STALE:
            lookup["token"] = None  # The server catches up, and applies the token's deletion.
        done(state(b"secrets") if request == STALE else ok(dict(lookup)))

    agent.acl = SimAcl(0)
    agent.client_request = respond  # type: ignore[method-assign]
    head = f"GET {PATH}?stale HTTP/1.1\r\nHost: x\r\nX-Nomad-Token: {UUID(int=1)}\r\n\r\n"
    client = await start_request(server, head.encode())
    assert (await client.reply()).status == "HTTP/1.1 403 Forbidden"
    assert lookup["token"] is None
    await client.close()


OUTCOMES: list[tuple[Outcome, str, dict[str, str]]] = [
    (refused(NO_LEADER), "No cluster leader", REFUSED),
    (refused(INVALID, "no"), f"{FAILED}Raft error when restoring snapshot: no", TEXT),
    (ok({"index": 9, "refused": "no"}), f"{FAILED}Raft error when restoring snapshot: no", TEXT),
    (unknown(LEADERSHIP_LOST), "leadership lost while committing log", REFUSED),
]


@pytest.mark.parametrize(("outcome", "text", "headers"), OUTCOMES)
async def test_restore_rejected_by_the_cluster(
    server: HttpServer, agent: FakeAgent, outcome: Outcome, text: str, headers: dict[str, str]
) -> None:
    agent.outcome = outcome
    client = await start_request(server, sized(archive()))
    reply = await client.reply()
    assert (reply.status[9:12], reply.body.decode()) == ("500", text)
    assert headers.items() <= reply.headers.items()
    await client.close()


async def test_archive_with_index_zero_is_rejected(server: HttpServer, agent: FakeAgent) -> None:
    client = await start_request(server, sized(archive(described=meta(Index=0))))
    reply = await client.reply()
    assert reply.status[9:12] == "500"
    assert b"the snapshot is empty" in reply.body
    assert restored_state(agent) == b""
    await client.close()


async def test_only_a_valid_state_reaches_the_log(
    server: HttpServer, agent: FakeAgent, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(FakeNode, "has_standard_machine", True)
    agent.outcome = accepted()
    valid = b"".join(standard_machine().snapshot())
    client = await Client.connect(server.port)
    for invalid in (b"junk", valid[:-1], valid + b"\x80"):
        client.send(sized(archive(invalid)))
        assert b"invalid state for this state machine" in (await client.reply()).body
    assert agent.asked == [ReadMembership()] * 3
    client.send(sized(archive(valid)))
    assert (await client.reply()).status == "HTTP/1.1 200 OK"
    assert restored_state(agent) == valid
    await client.close()


async def test_unknown_outcome_is_reported(server: HttpServer, agent: FakeAgent) -> None:
    agent.held = True
    client = await start_request(server, sized(archive()))
    for outcome in (accepted(), accepted(), ok(None), unknown(LEADERSHIP_LOST)):
        await eventually(lambda: agent.waiting)
        agent.waiting.pop()(outcome)
    reply = await client.reply()
    assert UNKNOWN.items() <= reply.headers.items()
    await client.close()


async def test_read_error_during_download_aborts_the_response(
    server: HttpServer, agent: FakeAgent, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Unreadable(io.BytesIO):
        def read(self, _size: int | None = -1, /) -> bytes:
            raise OSError("read failed")

    archive_and_spool = iter([Unreadable(), io.BytesIO()])
    monkeypatch.setattr(file_system, "TemporaryFile", lambda: next(archive_and_spool))
    agent.outcome = state(b"state")
    client = await start_request(server, GET)
    assert (await client.reply()).status == "HTTP/1.1 200 OK"
    assert await client.closed() == b""


# interruptions


async def test_partial_archive_never_reaches_the_cluster(server: HttpServer, agent: FakeAgent) -> None:
    whole = sized(archive(os.urandom(2 << 20)))
    client = await start_request(server, whole[:-10])
    client.writer.write_eof()
    reply = await client.reply()
    assert reply.status == "HTTP/1.1 400 Bad Request"
    assert reply.body == b"failed to read stream: unexpected EOF"
    assert await client.closed() == b""
    assert agent.asked == []


async def test_malformed_chunk_is_rejected(server: HttpServer, agent: FakeAgent) -> None:
    client = await start_request(server, PUT + CHUNKED + b"5\r\nhello\r\nnope\r\n")
    assert (await client.reply()).status.endswith(" 400 Bad Request")
    client.send(b"more of it")
    await client.closed()
    assert agent.asked == []


@pytest.mark.parametrize("framing", [b"Content-Length: 5000000\r\n\r\n", CHUNKED + b"4c4b40\r\n" + bytes(5_000_000)])
async def test_oversized_upload_is_rejected(
    server: HttpServer, agent: FakeAgent, framing: bytes, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(snapshot, "MAX_UPLOAD_BYTES", 4 << 20)
    client = await start_request(server, PUT + framing)
    reply = await client.reply()
    assert reply.status[9:12] == "413"
    assert b"4194304 bytes" in reply.body
    await client.closed()
    assert agent.asked == []


async def test_stalled_upload_times_out(agent: FakeAgent) -> None:
    server = HttpServer(agent, "127.0.0.1", 0, HttpLimits(body_s=0.1))
    await server.start()
    client = await start_request(server, PUT + b"Content-Length: 100\r\n\r\nhalf")
    reply = await client.reply()
    assert reply.status[9:12] == "408"
    await client.closed()
    assert agent.asked == []
    await server.stop()


async def test_concurrent_transfers_are_limited(server: HttpServer, agent: FakeAgent) -> None:
    clients = [await start_request(server, PUT + b"Content-Length: 100\r\n\r\nhalf") for _ in range(MAX_TRANSFERS)]
    await eventually(lambda: server._responder._work._free_slots == 0)
    for request in (GET, sized(b"x")):
        one_more = await start_request(server, request)
        reply = await one_more.reply()
        assert reply.status[9:12] == "429"
        assert b"4 transfers" in reply.body
        await one_more.close()
    for client in clients:
        await client.close()
    await eventually(lambda: server._responder._work._free_slots == MAX_TRANSFERS)
    agent.outcome = state(b"state")
    client = await start_request(server, GET)
    assert (await client.reply()).status == "HTTP/1.1 200 OK"
    await client.close()


@pytest.mark.parametrize("slow", [GET, PUT + b"Content-Length: 100\r\n\r\nhalf"])
async def test_slow_clients_do_not_block_other_saves(
    server: HttpServer, agent: FakeAgent, slow: bytes, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The transfer that has waited longest for its client is canceled to let a new one start."""
    work = server._responder._work
    clients = []
    for _ in range(MAX_TRANSFERS):
        agent.outcome = state(*(os.urandom(1 << 20) for _ in range(12)))
        clients.append(await start_request(server, slow))
        await eventually(lambda: len(work._waiting_on_client) == len(clients))
    monkeypatch.setattr(background_work, "CLIENT_S", 0)
    agent.outcome = state(b"state")
    fifth = await start_request(server, GET)
    assert (await fifth.reply()).status == "HTTP/1.1 200 OK"
    assert members(await rest(fifth))["state.bin"].endswith(b"state")
    await clients[0].closed()
    assert len(work._waiting_on_client) == MAX_TRANSFERS - 1
    for client in (fifth, *clients):
        await client.close()
    await eventually(lambda: work._free_slots == MAX_TRANSFERS)


async def test_server_stops_during_upload(server: HttpServer, agent: FakeAgent) -> None:
    client = await start_request(server, PUT + b"Content-Length: 9000000\r\n\r\n" + bytes(3 << 20))
    await eventually(lambda: server._responder._work._free_slots < MAX_TRANSFERS)
    await server.stop()
    assert server._responder._work._free_slots == MAX_TRANSFERS
    assert agent.asked == []
    await client.close()


async def test_server_stops_during_download(server: HttpServer, agent: FakeAgent) -> None:
    agent.outcome = state(*(os.urandom(1 << 20) for _ in range(12)))
    client = await start_request(server, GET)
    await client.reply()
    await server.stop()
    assert server._responder._work._free_slots == MAX_TRANSFERS
    await client.close()


async def test_server_stops_while_writing_the_archive(server: HttpServer, agent: FakeAgent) -> None:
    """The writer thread finishes its current slice first."""
    reached, resume = threading.Event(), threading.Event()

    def parts() -> Iterator[bytes]:
        reached.set()
        resume.wait(PATIENCE_S)
        while True:
            yield b"part"

    agent.outcome = ok(StateSnapshot(META, parts()))
    client = await start_request(server, GET)
    await asyncio.to_thread(reached.wait, PATIENCE_S)
    stopping = asyncio.create_task(server.stop())
    (connection,) = server._open.values()
    await eventually(connection.transport.is_closing)
    resume.set()
    await stopping
    assert server._responder._work._free_slots == MAX_TRANSFERS
    await client.close()


@pytest.mark.linux
async def test_disk_full(server: HttpServer, agent: FakeAgent, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(file_system, "TemporaryFile", lambda: Path("/dev/full").open("w+b"))  # noqa: SIM115 - the caller closes it
    agent.outcome = state(b"state")
    for request, text in (
        (GET, "Raft error when taking snapshot: [Errno 28] No space left on device"),
        (sized(b"x"), f"{FAILED}[Errno 28] No space left on device"),
    ):
        client = await start_request(server, request)
        reply: Reply = await client.reply()
        assert (reply.status[9:12], reply.body.decode()) == ("500", text)
        await client.close()
