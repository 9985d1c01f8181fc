"""Objects that outlive a run keep working, both in later runs and in real time."""

import asyncio
import copy
import datetime as dt
import gc
import importlib
import os
import pickle
import queue
import socket
import subprocess
import sys
import threading
import time
import weakref
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path
from typing import Any

import aiocache
import aiohttp
import httpx
import pytest
import requests
from aiohttp import web
from aiohttp.test_utils import TestServer

from raftsim.testing import OutsideSimulation, SimulationStalled, VirtualCluster, simulate

pytestmark = pytest.mark.integration


SEEDS = range(3)


def leader_url(cluster: VirtualCluster) -> str:
    return f"{cluster.http_address('n1')}/v1/status/leader"


@pytest.mark.parametrize("create", [requests.Session, httpx.Client])
def test_connection_pool_reconnects(create: Any, tmp_path: Path) -> None:
    async def main(cluster: VirtualCluster) -> int:
        return client.get(leader_url(cluster), timeout=5).status_code

    traces = [tmp_path / "first.jsonl", tmp_path / "second.jsonl"]
    with create() as client:
        assert [simulate(main, trace=trace) for trace in traces] == [200, 200]
    assert traces[0].read_text() == traces[1].read_text()


def test_async_connection_pool_reconnects() -> None:
    client = httpx.AsyncClient(trust_env=False)
    responses = [simulate(lambda cluster: client.get(leader_url(cluster)), seed) for seed in SEEDS]
    assert {response.status_code for response in responses} == {200}
    asyncio.run(client.aclose())


def test_aiohttp_session_from_an_earlier_run_reconnects(tmp_path: Path) -> None:
    get_session = cache(lambda: aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=1)))

    async def main(cluster: VirtualCluster) -> list[object]:
        async def get_leader() -> object:
            async with get_session().get(leader_url(cluster)) as response:
                return await response.json()

        return await asyncio.gather(get_leader(), get_leader())

    traces = [tmp_path / "first.jsonl", tmp_path / "second.jsonl"]
    first, second = (simulate(main, trace=trace) for trace in traces)
    assert first == second
    assert traces[0].read_text() == traces[1].read_text()
    simulate(lambda _: get_session().close())
    assert get_session().closed


def test_aiohttp_session_works_in_real_and_virtual_time() -> None:
    async def create_session() -> aiohttp.ClientSession:
        return aiohttp.ClientSession()

    async def call_local_server(_: object = None) -> int:
        async with TestServer(web.Application()) as server, session.get(f"http://localhost:{server.port}") as response:
            return response.status

    with asyncio.Runner() as real_time:
        session = real_time.run(create_session())
        assert real_time.run(call_local_server()) == 404
        assert [simulate(call_local_server, seed) for seed in range(2)] == [404, 404]
        assert real_time.run(call_local_server()) == 404
        real_time.run(session.close())


def test_aiohttp_session_fails_once_the_program_closes_its_loop() -> None:
    get_session = cache(lambda: aiohttp.ClientSession(connector=aiohttp.TCPConnector(force_close=True)))

    async def get_leader(cluster: VirtualCluster) -> None:
        async with get_session().get(leader_url(cluster)):
            pass

    async def main(cluster: VirtualCluster) -> None:
        await asyncio.to_thread(asyncio.run, get_leader(cluster))
        with pytest.raises(RuntimeError, match="Event loop is closed"):
            await asyncio.to_thread(asyncio.run, get_leader(cluster))
        await get_session().close()

    simulate(main)


def test_aiocache_entries_expire_when_a_run_ends_but_timeouts_do_not() -> None:
    get_cache = cache(aiocache.SimpleMemoryCache)
    timed_out = threading.Event()

    async def main(_: VirtualCluster) -> bool:
        was_cached = await get_cache().exists("leader")
        await get_cache().set("leader", "n1", ttl=60)
        asyncio.get_running_loop().call_later(60, timed_out.set)
        return was_cached

    assert [simulate(main, seed) for seed in SEEDS] == [False] * 3
    assert not timed_out.is_set()


def test_aiocache_entry_that_an_action_sets_also_expires() -> None:
    get_cache = cache(aiocache.SimpleMemoryCache)

    async def main(cluster: VirtualCluster) -> bool:
        was_cached = await get_cache().exists("leader")
        cluster.after(0, lambda: get_cache().set("leader", "n1", ttl=60))
        await cluster.wait_until(lambda: get_cache().exists("leader"))
        return was_cached

    assert [simulate(main, seed) for seed in SEEDS] == [False] * 3


def test_sockets_from_an_earlier_run_fail_immediately() -> None:
    async def connect(_: VirtualCluster) -> tuple[socket.socket, socket.socket]:
        listener = socket.create_server(("127.0.0.1", 0))
        return listener, socket.create_connection(listener.getsockname())

    listener, client = simulate(connect)
    with listener, client:
        with pytest.raises(ConnectionResetError):
            client.recv(1)
        with pytest.raises(BrokenPipeError):
            simulate(lambda _: asyncio.to_thread(client.send, b"x"))
        with pytest.raises(OutsideSimulation, match="belongs to an earlier run"):
            simulate(lambda _: asyncio.to_thread(listener.accept))


@pytest.mark.parametrize("has_real_worker", [False, True])
def test_thread_pool_works_in_virtual_and_real_time(has_real_worker: bool) -> None:
    get_pool = cache(lambda: ThreadPoolExecutor(1))

    def year_on_worker() -> int:
        return get_pool().submit(lambda: dt.datetime.now(dt.UTC).year).result(30)

    if has_real_worker:
        assert year_on_worker() != 2023
    assert {simulate(lambda _: asyncio.to_thread(year_on_worker), seed) for seed in SEEDS} == {2023}
    assert year_on_worker() != 2023
    get_pool().shutdown()


@pytest.mark.parametrize("create", [asyncio.Lock, asyncio.Semaphore])
def test_global_asyncio_lock_is_reusable_across_runs(create: Any) -> None:
    lock = create()

    async def hold(name: str) -> str:
        async with lock:
            return await asyncio.sleep(0, name)

    async def contend(_: object = None) -> list[str]:
        return await asyncio.gather(*map(hold, "ab"))

    assert simulate(contend) == simulate(contend) == asyncio.run(contend()) == ["a", "b"]


def test_waiting_for_a_thread_from_an_earlier_run_is_explained() -> None:
    jobs: queue.Queue[threading.Event] = queue.Queue()

    def work() -> None:
        while True:
            jobs.get().set()

    worker = threading.Thread(target=work, name="A worker")

    async def main(_: VirtualCluster) -> None:
        if worker.ident is None:
            worker.start()
        is_done = threading.Event()
        jobs.put(is_done)
        is_done.wait()

    simulate(main)
    with pytest.raises(SimulationStalled, match="they aren't part of it: A worker"):
        simulate(main, limit_s=5)


LIBRARY = """
import os, queue, selectors
from datetime import datetime
from time import monotonic

SALT = os.urandom(4)
ENCODERS = {datetime: str}
Jobs = queue.SimpleQueue[int]

class Timestamp(datetime): ...
class Selector(selectors.DefaultSelector):
    def __init__(self, name):
        super().__init__()
        self.name = name

class Lease:
    clock = monotonic
"""


@pytest.fixture
def library_name(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    (tmp_path / "late_library.py").write_text(LIBRARY)
    monkeypatch.syspath_prepend(tmp_path)
    yield "late_library"
    sys.modules.pop("late_library", None)


def test_module_imported_during_run_is_patched_and_restored(library_name: str) -> None:
    async def main(cluster: VirtualCluster) -> bytes:
        library = importlib.import_module(library_name)
        assert library.monotonic() == library.Lease().clock() == cluster.now
        assert type(library.Timestamp.now()) is library.Timestamp
        with library.Selector("mine") as selector:
            assert isinstance(selector, library.Selector)
            assert selector.select(1) == []
        return os.urandom(8)

    first, other, repeated = (simulate(main, seed) for seed in (0, 1, 0))
    assert first == repeated != other
    library = sys.modules[library_name]
    assert library.monotonic is time.monotonic
    assert dt.datetime in library.ENCODERS
    assert copy.deepcopy(library.Lease.clock) is pickle.loads(pickle.dumps(library.Lease.clock)) is time.monotonic


def test_mock_removed_after_run_does_not_affect_next_run() -> None:
    real = time.monotonic

    async def uses_this_runs_clock(cluster: VirtualCluster) -> bool:
        return time.monotonic() == real() == cluster.now

    with pytest.MonkeyPatch.context() as patch:
        simulate(lambda _: asyncio.to_thread(patch.setattr, time, "monotonic", float))
    assert simulate(uses_this_runs_clock, seed=1)
    assert time.monotonic is real


MOCKED_DURING_IMPORT = """
import time
from unittest import mock
with mock.patch("time.time", lambda: 0.0):
    from raftsim.testing import simulate
async def main(_, clock=time.time):
    print(time.gmtime(clock()).tm_year)
simulate(main)
"""


def test_clock_mocked_during_import_is_still_patched() -> None:
    assert subprocess.check_output([sys.executable, "-c", MOCKED_DURING_IMPORT], text=True) == "2023\n"


def test_failed_run_logs_nothing_during_later_tests(caplog: pytest.LogCaptureFixture) -> None:
    async def main(_: VirtualCluster) -> None:
        task = asyncio.create_task(asyncio.to_thread(int, "forgotten"))
        await asyncio.wait([task])
        raise LookupError

    with pytest.raises(LookupError):
        simulate(main)
    gc.collect()
    assert "forgotten" not in caplog.text


def test_run_leaves_no_garbage_for_later_tests() -> None:
    class Cycle:
        def __init__(self) -> None:
            self.itself = self

    async def main(cluster: VirtualCluster) -> list[weakref.ref[object]]:
        return [weakref.ref(Cycle()), weakref.ref(cluster)]

    assert [reference() for reference in simulate(main)] == [None, None]
