"""The seed determines everything that a program sees, and calls that would leave the simulation are rejected."""

import _socket
import _thread
import asyncio
import datetime as dt
import gc
import os
import queue
import random
import re
import secrets
import select
import socket
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import ExitStack, closing, suppress
from datetime import datetime
from time import monotonic
from types import ModuleType
from typing import Any

import aiohttp
import pytest
import uvloop

from raftsim.base.system import IS_LINUX
from raftsim.testing import OutsideSimulation, SimulationStalled, SimulationWarning, VirtualCluster, simulate
from raftsim.virtual.isolation import simulated


def observations(seed: int) -> list[object]:
    async def main(_: VirtualCluster) -> list[object]:
        await asyncio.sleep(1)
        futures = {asyncio.get_running_loop().create_future() for _ in range(20)}
        random.seed()
        numbers = [random.random(), random.Random().random(), random.SystemRandom().random(), secrets.token_hex()]
        clocks = [
            time.time(),
            time.time_ns(),
            monotonic(),
            time.perf_counter(),
            time.clock_gettime(time.CLOCK_MONOTONIC),
            datetime.now(dt.UTC),
            dt.datetime.today(),  # noqa: DTZ002
        ]
        return [*numbers, *clocks, uuid.uuid4(), os.urandom(3), [hash(future) for future in futures]]

    return simulate(main, seed)


def test_seed_determines_clocks_random_numbers_and_ids() -> None:
    assert observations(1) == observations(1)
    assert not set(map(str, observations(1)[:4])) & set(map(str, observations(2)[:4]))


def test_threads_interleave_identically_in_each_run() -> None:
    def turns(seed: int) -> list[tuple[int, float]]:
        async def main(_: VirtualCluster) -> list[tuple[int, float]]:
            found = []

            def work(number: int) -> None:
                for _ in range(5):
                    time.sleep(random.random())
                    found.append((number, time.monotonic()))

            await asyncio.gather(*(asyncio.to_thread(work, number) for number in range(10)))
            return found

        return simulate(main, seed)

    assert turns(1) == turns(1) != turns(2)


def test_background_thread_waits_in_virtual_time() -> None:
    def hold() -> list[int]:
        renewed, stop, began = list[int](), threading.Event(), time.monotonic()

        def renew() -> None:
            while not stop.wait(5):
                renewed.append(round(time.monotonic() - began))

        threading.Timer(17, stop.set).start()
        threading.Thread(target=threading.Event().wait).start()  # ends with the program
        thread = threading.Thread(target=renew, daemon=True)
        thread.start()
        thread.join()
        return renewed

    before = {*threading.enumerate()}
    assert simulate(lambda _: asyncio.to_thread(hold)) == [5, 10, 15]
    assert {*threading.enumerate()} <= before


def test_reimported_module_has_the_simulated_clock(monkeypatch: pytest.MonkeyPatch) -> None:
    async def main(_: VirtualCluster) -> float:
        return float(sys.modules["clock_user"].now())

    for name in ("monotonic", "perf_counter"):
        module = ModuleType("clock_user")
        exec(f"from time import {name}\ndef now(): return {name}()", vars(module))
        monkeypatch.setitem(sys.modules, "clock_user", module)
        assert simulate(main) < 10


def test_patches_are_restored_after_error() -> None:
    async def fail(_: VirtualCluster) -> None:
        raise KeyError("from the program")

    def functions() -> list[object]:
        names = "connect", "recv", "fileno", "_real_close"
        methods = [_thread.LockType.acquire, _thread.RLock.__enter__, queue.SimpleQueue.get, datetime.now]
        return [*methods, time.time, monotonic, datetime, os.urandom, random.Random.seed, socket.getaddrinfo] + [
            getattr(socket.socket, name) for name in names
        ]

    before, state = functions(), random.getstate()
    with pytest.raises(KeyError, match="from the program"):
        simulate(fail)
    assert functions() == before
    assert random.getstate() == state
    assert not {"connect", "recv"} & vars(socket.socket).keys()
    assert time.time() > 1_750_000_000
    threading.Thread(target=lambda: None).start()  # is allowed again


def test_garbage_collection_is_deterministic() -> None:
    class Cycle:
        def __init__(self, ends: list[float]) -> None:
            self.itself = self
            self.ends = ends

        def __del__(self) -> None:
            self.ends.append(time.monotonic())

    def ends() -> list[float]:
        async def main(cluster: VirtualCluster) -> list[float]:
            moments: list[float] = []
            Cycle(moments)
            await cluster.wait_until(lambda: bool(moments), timeout_s=1000)
            return moments

        return simulate(main)

    first = ends()
    ballast = [[] for _ in range(300)]  # makes Python's next collection happen sooner
    assert ends() == first
    assert gc.isenabled()
    assert gc.get_freeze_count() == 0
    del ballast


def test_dates_keep_their_class() -> None:
    async def main(_: VirtualCluster) -> tuple[datetime, bool, bool]:
        return datetime.now(dt.UTC), isinstance(before, datetime), datetime(2020, 1, 1, tzinfo=dt.UTC) == before

    before = datetime(2020, 1, 1, tzinfo=dt.UTC)
    now, is_instance, is_equal = simulate(main)
    assert type(now) is datetime
    assert is_instance
    assert is_equal


@pytest.fixture
def real_address() -> Iterator[tuple[str, int]]:
    """Provide the address of a real local listener that the simulation must never reach."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(0)
        yield listener.getsockname()
        with pytest.raises(BlockingIOError):
            listener.accept()


def test_real_server_is_unreachable(real_address: tuple[str, int]) -> None:
    """Inside the simulation, an address refers to a simulated host even if a real server is listening on it."""

    async def main(_: VirtualCluster) -> None:
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection(*real_address)
        with pytest.raises(ConnectionRefusedError):
            await asyncio.to_thread(socket.create_connection, real_address)
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(real_address)
        with pytest.raises(OutsideSimulation, match=r"socket.connect isn't allowed"):
            unpatched.connect(real_address)

    unpatched = _socket.socket()
    with closing(unpatched), pytest.warns(SimulationWarning, match="passed despite this problem: socket.connect"):
        simulate(main)


@pytest.mark.parametrize(("method", "argument"), [("sendall", b"x"), ("send", b"x"), ("recv", 1)])
def test_preexisting_connection_is_rejected(method: str, argument: object) -> None:
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.create_connection(listener.getsockname()) as client,
        listener.accept()[0] as server,
    ):
        server.sendall(b"y")
        with pytest.raises(OutsideSimulation, match=f"socket.{method} isn't allowed .* the real network"):
            simulate(lambda _: asyncio.to_thread(getattr(client, method), argument))
        assert client.recv(1) == b"y"


def test_preexisting_event_loop_is_rejected() -> None:
    with closing(asyncio.new_event_loop()) as loop:
        loop.call_soon(loop.stop)
        with pytest.raises(OutsideSimulation, match="from before the run"):
            simulate(lambda _: asyncio.to_thread(loop.run_forever))


def test_suppressed_rejection_is_attached_to_failure() -> None:
    async def main(_: VirtualCluster) -> None:
        with suppress(Exception):
            socket.gethostbyname("localhost.localdomain")
        raise LookupError("no server is available")

    with pytest.raises(LookupError, match=r"Earlier in the run: localhost\.localdomain is outside"):
        simulate(main)


def test_loop_wakeup_from_preexisting_thread_is_reported() -> None:
    loops: queue.SimpleQueue[asyncio.AbstractEventLoop] = queue.SimpleQueue()
    thread = threading.Thread(target=lambda: loops.get(timeout=60).call_soon_threadsafe(int), name="early")
    thread.start()

    async def main(_: VirtualCluster) -> None:
        loops.put(asyncio.get_running_loop())
        thread.join(60)

    with pytest.warns(SimulationWarning) as warnings:
        simulate(main)
    assert any("the thread early woke the event loop" in str(warning.message) for warning in warnings)


def test_joining_preexisting_thread_is_reported() -> None:
    may_exit = threading.Event()
    thread = threading.Thread(target=may_exit.wait, args=[60], name="early")
    thread.start()
    with pytest.warns(SimulationWarning, match="the thread early kept the program waiting"):
        simulate(lambda _: asyncio.to_thread(thread.join, 0))
    may_exit.set()
    thread.join()


def test_notification_from_preexisting_thread_is_reported() -> None:
    may_start, has_finished, result = threading.Event(), threading.Event(), threading.Event()

    def work() -> None:
        may_start.wait(60)
        result.set()
        has_finished.set()

    def let_the_thread_work() -> None:
        with simulated(yes=False):
            may_start.set()
            has_finished.wait(60)

    async def main(cluster: VirtualCluster) -> bool:
        cluster.after(1, let_the_thread_work)
        return result.wait(2)

    threading.Thread(target=work, name="early").start()
    with pytest.warns(SimulationWarning, match="the thread early woke the program"):
        assert simulate(main)


def test_blocking_socket_pair_is_reported() -> None:
    sender, receiver = socket.socketpair()
    with sender, receiver, pytest.warns(SimulationWarning, match="a socket pair, which waits in real time"):
        simulate(lambda _: asyncio.to_thread(sender.send, b"x"))


def test_current_event_loop_survives_a_run() -> None:
    async def main(_: VirtualCluster) -> None:
        asyncio.set_event_loop(asyncio.get_running_loop())

    with asyncio.Runner() as runner:
        loop = runner.get_loop()
        simulate(main)
        assert asyncio.get_event_loop() is loop


def test_elapsed_process_time_is_virtual() -> None:
    async def main(cluster: VirtualCluster) -> bool:
        return os.times().elapsed == cluster.now

    assert simulate(main)


def test_seed_determines_time_based_ids() -> None:
    uuid.uuid7()
    first, second = (simulate(lambda _: asyncio.to_thread(uuid.uuid7)) for _ in range(2))
    assert first == second
    assert time.gmtime(first.time / 1000).tm_year == 2023


def test_simulated_servers_bypass_a_proxy(real_address: tuple[str, int], monkeypatch: pytest.MonkeyPatch) -> None:
    async def main(cluster: VirtualCluster) -> int:
        async with (
            aiohttp.ClientSession(trust_env=True) as session,
            session.get(f"{cluster.address}/v1/status/leader") as response,
        ):
            return response.status

    monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{real_address[1]}")
    monkeypatch.setenv("no_proxy", "localhost")
    environment = dict(os.environ)
    assert simulate(main) == 200
    assert os.environ == environment


def test_every_calendar_function_uses_virtual_time() -> None:
    async def main(_: VirtualCluster) -> set[object]:
        nanoseconds = time.clock_gettime_ns(time.CLOCK_REALTIME)
        dates = [time.gmtime(), time.localtime(), time.gmtime(nanoseconds / 1e9), dt.date.today().timetuple()]  # noqa: DTZ011
        return {*(str(date.tm_year) for date in dates), time.strftime("%Y"), time.ctime()[-4:], time.asctime()[-4:]}

    assert simulate(main) == {"2023"}


def test_default_pool_has_the_same_size_on_every_machine() -> None:
    async def main(_: VirtualCluster) -> list[int]:
        barrier = threading.Barrier(32)
        return await asyncio.gather(*(asyncio.to_thread(barrier.wait, 1) for _ in range(32)))

    assert sorted(simulate(main)) == list(range(32))


def test_other_hosts_are_rejected() -> None:
    """The hostname refers to the local machine, so no traffic leaves it even if this test fails."""

    async def main(_: VirtualCluster) -> None:
        async with aiohttp.ClientSession() as session:
            with pytest.raises(OutsideSimulation, match=r"localhost.localdomain is outside the simulation"):
                await session.get("http://localhost.localdomain")
        with pytest.raises(OutsideSimulation, match=r"localhost.localdomain is outside the simulation"):
            socket.getaddrinfo("localhost.localdomain", 80)
        with pytest.raises(OutsideSimulation, match=r"localhost.localdomain is outside the simulation"):
            socket.gethostbyname("localhost.localdomain")

    with pytest.warns(SimulationWarning):
        simulate(main)


def test_datagrams_are_rejected() -> None:
    async def main(_: VirtualCluster) -> None:
        loop = asyncio.get_running_loop()
        with pytest.raises(OutsideSimulation, match="only TCP is simulated"):
            await loop.create_datagram_endpoint(asyncio.DatagramProtocol, remote_addr=receiver.getsockname())
        sender = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        with pytest.raises(OutsideSimulation, match=r"socket.sendto isn't allowed"):
            sender.sendto(b"hello", receiver.getsockname())

    with ExitStack() as stack:
        receiver = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        receiver.bind(("127.0.0.1", 0))
        with pytest.warns(SimulationWarning):
            simulate(main)
        receiver.settimeout(0)
        with pytest.raises(BlockingIOError):
            receiver.recv(10)


async def subprocess_shell() -> None:
    await asyncio.create_subprocess_shell("true")


async def wait_for_a_real_file() -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as real:
        select.select([real], [], [], 1)


async def process_pool() -> None:
    with ProcessPoolExecutor(1) as pool:
        await asyncio.get_running_loop().run_in_executor(pool, int)


async def uvloop_in_a_thread() -> None:
    with closing(asyncio.sleep(0)) as coroutine:
        await asyncio.to_thread(uvloop.run, coroutine)


def in_loop(act: Callable[[], object]) -> Callable[[], Coroutine[Any, Any, object]]:
    async def call() -> object:
        return act()

    return call


@pytest.mark.parametrize(
    ("act", "message"),
    [
        (in_loop(lambda: subprocess.run(["true"], check=True)), "subprocess.Popen isn't allowed"),
        (subprocess_shell, "isn't allowed"),
        (in_loop(lambda: os.system("true")), "os.system isn't allowed"),
        (wait_for_a_real_file, "only TCP sockets are simulated"),
        *[(in_loop(lambda: select.epoll()), "select.epoll isn't allowed")] * IS_LINUX,  # noqa: PLW0108
        (in_loop(lambda: _thread.start_new_thread(int, ())), "Use threading.Thread"),
        (process_pool, "ProcessPoolExecutor isn't allowed"),
        (uvloop_in_a_thread, "asyncio's event loop"),
    ],
)
def test_calls_to_the_real_world_are_rejected(act: Callable[[], Coroutine[Any, Any, object]], message: str) -> None:
    async def main(_: VirtualCluster) -> None:
        await act()

    with pytest.raises(OutsideSimulation, match=message):
        simulate(main)


async def wait_forever() -> None:
    await asyncio.get_running_loop().create_future()


async def wait_for_each_other() -> None:
    lock = asyncio.Lock()
    async with lock:
        await asyncio.gather(*(lock.acquire() for _ in range(3)))


async def block_the_loop() -> None:
    threading.Event().wait()


async def turn_forever() -> None:
    def turn() -> None:
        asyncio.get_running_loop().call_soon(turn)

    turn()
    await wait_forever()


@pytest.mark.parametrize(
    ("act", "message"),
    [
        (wait_forever, r"within 50 s .* It's waiting at test_process_patches.py:\d+, test_process_patches.py:\d+$"),
        (wait_for_each_other, r"waiting at test_process_patches.py:\d+, test_process_patches.py:\d+; locks.py:\d+$"),
        (block_the_loop, r"waiting at test_process_patches.py:\d+, .*, in a call that blocks the event loop$"),
        (turn_forever, "stuck in a busy loop"),
    ],
)
def test_hung_program_is_diagnosed(
    act: Callable[[], Coroutine[Any, Any, object]], message: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def main(_: VirtualCluster) -> None:
        await act()

    monkeypatch.setattr("raftsim.virtual.schedule.MAX_BUSY_TURNS", 1100)
    with pytest.raises(SimulationStalled) as failure:
        simulate(main, limit_s=50)
    assert re.search(message, str(failure.value))
