"""Programs from the documentation of asyncio and threading end in virtual time as they do in real time.

Each program returns orders and results, never durations. A slow machine keeps the order of its timers.
"""

from __future__ import annotations

import asyncio
import contextvars
import errno
import http.server
import queue
import select
import socket
import socketserver
import sys
import threading
import time
import urllib.request
from collections.abc import AsyncIterator, Callable, Coroutine
from concurrent.futures import CancelledError, ThreadPoolExecutor
from contextlib import asynccontextmanager, suppress
from functools import partial
from typing import Any

import pytest

from raftsim.testing import simulate

Program = Callable[[], Coroutine[Any, Any, object]]
PROGRAMS: list[Program] = []


def program(function: Program) -> Program:
    PROGRAMS.append(function)
    return function


@pytest.mark.parametrize("program", PROGRAMS, ids=lambda program: program.__name__)
def test_virtual_time_is_like_real_time(program: Program) -> None:
    real = asyncio.run(program())
    assert real
    for seed in range(3):
        assert simulate(lambda _: program(), seed) == real


# timers and tasks


@program
async def equal_timers() -> object:
    notes: list[int] = []

    async def note(number: int) -> None:
        await asyncio.sleep(0.01)
        notes.append(number)

    await asyncio.gather(*map(note, range(8)))
    return notes


@program
async def callbacks() -> object:
    loop, notes = asyncio.get_running_loop(), list[str]()
    loop.call_later(0.05, notes.append, "later")
    loop.call_later(0, notes.append, "at once")
    loop.call_at(loop.time() + 0.03, notes.append, "at")
    loop.call_soon(notes.append, "soon")
    loop.call_later(0.04, notes.append, "never").cancel()
    loop.call_soon_threadsafe(notes.append, "from a thread")
    await asyncio.sleep(0.1)
    return notes


@program
async def turns_of_tasks() -> object:
    notes = []

    async def count(name: str) -> None:
        for number in range(3):
            notes.append((name, number))
            await asyncio.sleep(0)

    await asyncio.gather(count("a"), count("b"))
    return notes


@program
async def waiting_without_sleep() -> object:
    """The loop turns, or the program reads its clock, until a moment has come."""
    notes: list[str] = []
    asyncio.get_running_loop().call_later(0.02, notes.append, "timer")
    while not notes:  # noqa: ASYNC110
        await asyncio.sleep(0)
    until = time.monotonic() + 0.02
    while time.monotonic() < until:
        pass
    return notes


@program
async def timeouts() -> object:
    notes = []
    try:
        async with asyncio.timeout(0.01) as timeout:
            await asyncio.sleep(60)
    except TimeoutError:
        notes.append(timeout.expired())
    async with asyncio.timeout(0.01) as timeout:
        timeout.reschedule(None)
        await asyncio.sleep(0.03)
    return [*notes, timeout.expired()]


@program
async def wait_for() -> object:
    notes = []

    async def work() -> None:
        try:
            await asyncio.sleep(60)
        finally:
            await asyncio.sleep(0.01)
            notes.append("cleaned up")

    try:
        await asyncio.wait_for(work(), 0.01)
    except TimeoutError:
        notes.append("timeout")
    return notes, await asyncio.wait_for(asyncio.sleep(0.01, "done"), None)


@program
async def gathered_errors() -> object:
    async def fail(after_s: float) -> None:
        await asyncio.sleep(after_s)
        raise ValueError(after_s)

    results = await asyncio.gather(fail(0.03), asyncio.sleep(0.01, "fine"), fail(0.01), return_exceptions=True)
    others = asyncio.create_task(asyncio.sleep(0.03, "goes on"))
    with pytest.raises(ValueError, match=r"0\.01"):
        await asyncio.gather(fail(0.01), others)
    return list(map(str, results)), await others


@program
async def group_of_tasks() -> object:
    notes = []

    async def work(name: str) -> None:
        try:
            await asyncio.sleep(60)
        except asyncio.CancelledError:
            notes.append(name)
            raise

    async def fail() -> None:
        await asyncio.sleep(0.01)
        raise KeyError("one")

    try:
        async with asyncio.TaskGroup() as group:
            for name in "abc":
                group.create_task(work(name))
            group.create_task(fail())
    except* KeyError as errors:
        notes.append(repr(errors.exceptions))
    return sorted(notes)  # a group cancels its tasks in any order


@program
async def cancellation() -> object:
    notes: list[object] = []

    async def work() -> str:
        try:
            await asyncio.sleep(60)
        except asyncio.CancelledError as error:
            task = asyncio.current_task()
            assert task is not None
            notes.extend([error.args, task.cancelling(), task.uncancel()])
        return "went on"

    task = asyncio.create_task(work())
    await asyncio.sleep(0)
    return task.cancel("enough"), await task, notes, task.cancelled(), task.cancel()


@program
async def shield() -> object:
    inner = asyncio.create_task(asyncio.sleep(0.03, "inner"))
    outer = asyncio.ensure_future(asyncio.shield(inner))
    await asyncio.sleep(0)
    outer.cancel()
    with suppress(asyncio.CancelledError):
        await outer
    return outer.cancelled(), inner.done(), await inner


@program
async def completion() -> object:
    tasks = [asyncio.create_task(asyncio.sleep(after_s, after_s)) for after_s in (0.09, 0.01, 0.05)]
    done, pending = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
    timed_out, _ = await asyncio.wait([tasks[0]], timeout=0)
    return [len(done), len(pending), len(timed_out)], [await one for one in asyncio.as_completed(tasks)]


@program
async def only_its_own_tasks() -> object:
    await asyncio.to_thread(time.sleep, 0.01)
    return len(asyncio.all_tasks()), asyncio.current_task() in asyncio.all_tasks()


@program
async def generators_are_closed() -> object:
    notes = []

    async def count() -> AsyncIterator[int]:
        try:
            yield 1
            yield 2
        finally:
            await asyncio.sleep(0.01)
            notes.append("closed")

    async for _ in count():
        break
    await asyncio.sleep(0.05)
    return notes


@program
async def errors_of_callbacks() -> object:
    notes: list[str] = []
    loop = asyncio.get_running_loop()
    loop.set_exception_handler(lambda _, context: notes.append(repr(context["exception"])))
    loop.call_soon(int, "x")
    await asyncio.sleep(0)
    loop.set_exception_handler(None)
    return notes


# synchronization


@program
async def queues() -> object:
    notes = []
    line: asyncio.Queue[int] = asyncio.Queue(maxsize=2)

    async def produce() -> None:
        for number in range(5):
            await line.put(number)
            notes.append(f"put {number}")

    async def consume() -> None:
        while True:
            number = await line.get()
            await asyncio.sleep(0.001)
            notes.append(f"got {number}")
            line.task_done()

    consumer = asyncio.create_task(consume())
    await produce()
    await line.join()
    consumer.cancel()
    ordered: asyncio.PriorityQueue[int] = asyncio.PriorityQueue()
    for number in (3, 1, 2):
        ordered.put_nowait(number)
    with pytest.raises(asyncio.QueueEmpty):
        line.get_nowait()
    return notes, [await ordered.get() for _ in range(3)]


@program
async def events_and_conditions() -> object:
    notes = []
    event, condition = asyncio.Event(), asyncio.Condition()

    async def wait(number: int) -> None:
        await event.wait()
        notes.append(("event", number))
        async with condition:
            await condition.wait()
            notes.append(("condition", number))

    tasks = [asyncio.create_task(wait(number)) for number in range(4)]
    await asyncio.sleep(0.01)
    event.set()
    await asyncio.sleep(0.01)
    for number in (2, 4):
        async with condition:
            condition.notify(number)
            notes.append(("notify", number))
        await asyncio.sleep(0.01)
    await asyncio.gather(*tasks)
    return notes


@program
async def locks_semaphores_and_barriers() -> object:
    notes = []
    lock, places, barrier = asyncio.Lock(), asyncio.BoundedSemaphore(2), asyncio.Barrier(4)

    async def work(number: int) -> None:
        async with places:
            notes.append(("in", number))
            await asyncio.sleep(0.001)
        async with lock:
            notes.append(("alone", number))
            await asyncio.sleep(0)
        notes.append(("together", await barrier.wait()))

    await asyncio.gather(*map(work, range(4)))
    with pytest.raises(ValueError, match="released too many times"):
        places.release()
    return notes


# threads


@program
async def thread_with_context() -> object:
    name: contextvars.ContextVar[str] = contextvars.ContextVar("name")
    name.set("mine")
    ends = await asyncio.gather(asyncio.to_thread(name.get), asyncio.to_thread(int, "x"), return_exceptions=True)
    return list(map(repr, ends))


@program
async def pool_with_one_thread() -> object:
    notes = []

    def work(name: str) -> None:
        notes.append(f"{name} begins")
        time.sleep(0.01)
        notes.append(f"{name} ends")

    with ThreadPoolExecutor(1, "worker") as pool:
        loop = asyncio.get_running_loop()
        await asyncio.gather(*(loop.run_in_executor(pool, work, name) for name in "abc"))
        blocks, waits = pool.submit(time.sleep, 0.01), pool.submit(work, "never")
        assert waits.cancel()
        with pytest.raises(CancelledError):
            waits.result()
        return notes, blocks.result(), pool.submit(lambda: threading.current_thread().name).result()


@program
async def queue_between_threads() -> object:
    line: queue.Queue[str] = queue.Queue()

    def put() -> None:
        time.sleep(0.05)
        line.put("item")

    got, _ = await asyncio.gather(asyncio.to_thread(line.get, timeout=30), asyncio.to_thread(put))
    with pytest.raises(queue.Empty):
        await asyncio.to_thread(line.get, timeout=0.01)
    return got


@program
async def primitives_between_threads() -> object:
    notes = []
    condition, barrier, places = threading.Condition(), threading.Barrier(3), threading.Semaphore(0)
    lock = threading.RLock()

    def work(number: int) -> None:
        barrier.wait()
        with lock, lock:
            time.sleep(0.001)
        with condition:
            notes.append(number)
            condition.notify()
        places.release()

    def collect() -> bool:
        with condition:
            return condition.wait_for(lambda: len(notes) == 3, timeout=30)

    found, *_ = await asyncio.gather(asyncio.to_thread(collect), *(asyncio.to_thread(work, one) for one in range(3)))
    return found, sorted(notes), [places.acquire(timeout=0.01) for _ in range(4)], threading.Event().wait(0.01)


@program
async def threads_of_its_own() -> object:
    """Some end, one is left alone, one fails, and one is a timer."""
    notes, stop = list[str](), threading.Event()

    def renew() -> None:
        while not stop.wait(0.01):
            notes[:] = ["renewed"]

    hook, threading.excepthook = threading.excepthook, lambda args: notes.append(repr(args.exc_value))
    try:
        renewing = threading.Thread(target=renew)
        renewing.start()
        threading.Thread(target=time.sleep, args=(0.1,), daemon=True).start()
        while not notes:  # the event loop is blocked, the thread is not
            time.sleep(0.01)  # noqa: ASYNC251
        stop.set()
        renewing.join()
        failing = threading.Thread(target=int, args=("x",))
        failing.start()
        failing.join()
        timer = threading.Timer(0.01, notes.append, ["timer"])
        timer.start()
        timer.join(30)
    finally:
        threading.excepthook = hook
    return notes, renewing.is_alive(), timer.is_alive()


@program
async def coroutine_from_a_thread() -> object:
    loop = asyncio.get_running_loop()

    def ask() -> object:
        answer = asyncio.run_coroutine_threadsafe(asyncio.sleep(0.01, "answer"), loop).result(30)
        return answer, asyncio.run(asyncio.sleep(0.01, "from a second loop"))

    return await asyncio.to_thread(ask)


# streams


Handler = Callable[[asyncio.StreamReader, asyncio.StreamWriter], Coroutine[Any, Any, None]]


@asynccontextmanager
async def connected(handle: Handler, limit: int = 1 << 16) -> AsyncIterator[Any]:
    """A server on localhost, and a connection to it."""
    async with await asyncio.start_server(handle, "127.0.0.1", 0) as server:
        address = server.sockets[0].getsockname()
        reader, writer = await asyncio.open_connection(*address, limit=limit)
        yield server, reader, writer
        writer.close()
        with suppress(ConnectionError):
            await writer.wait_closed()


async def echo(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    while data := await reader.read(100):
        writer.write(data)
        await writer.drain()
    writer.write(b"end")
    writer.close()


@program
async def reads_of_streams() -> object:
    async with connected(echo) as (_, reader, writer):
        for line in (b"one\n", b"two;", b"three", b"rest"):
            writer.write(line)
        writer.write_eof()
        found = [await reader.readline(), await reader.readuntil(b";"), await reader.readexactly(5)]
        with pytest.raises(asyncio.IncompleteReadError) as error:
            await reader.readexactly(100)
        return found, error.value.partial, reader.at_eof(), await reader.read()


@program
async def limit_of_a_stream() -> object:
    notes: list[object] = []
    async with connected(echo, limit=20) as (_, reader, writer):
        writer.write(b"x" * 50 + b"\nnext\n")
        try:
            await reader.readuntil(b"\n")
        except asyncio.LimitOverrunError as error:
            notes.append(str(error))
        notes.append(await reader.readexactly(51))
        writer.write(b"y" * 50)
        notes.append(await reader.readline())
        with pytest.raises(ValueError, match="limit"):
            await reader.readline()
    return notes


@program
async def large_data_waits_for_its_reader() -> object:
    size, may_read = 20_000_000, asyncio.Event()

    async def count(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await may_read.wait()
        writer.write(str(len(await reader.read())).encode())
        writer.close()

    async with connected(count) as (_, reader, writer):
        writer.write(bytes(size))
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(writer.drain(), 0.05)
        may_read.set()
        await writer.drain()
        writer.write_eof()
        return await reader.read()


@program
async def life_of_a_protocol() -> object:
    notes: list[str] = []
    lost = asyncio.Event()

    class Noted(asyncio.Protocol):
        def connection_made(self, transport: asyncio.BaseTransport) -> None:
            notes.append("made")
            transport.write(b"hello")  # type: ignore[attr-defined]
            transport.write_eof()  # type: ignore[attr-defined]

        def data_received(self, data: bytes) -> None:
            notes[1:] = ["".join(notes[1:]) + data.decode()]

        def eof_received(self) -> None:
            notes.append("eof")

        def connection_lost(self, error: Exception | None) -> None:
            notes.append(f"lost: {error}")
            lost.set()

    loop = asyncio.get_running_loop()
    async with connected(echo) as (server, _, _):
        await loop.create_connection(Noted, *server.sockets[0].getsockname())
        await lost.wait()
    return notes


@program
async def addresses() -> object:
    async def tell(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(repr([writer.get_extra_info("peername"), writer.get_extra_info("sockname")]).encode())
        writer.close()

    async with connected(tell) as (_, reader, writer):
        expected = [writer.get_extra_info("sockname"), writer.get_extra_info("peername")]
        return (await reader.read()).decode() == repr(expected)


@program
async def closed_server() -> object:
    async with connected(echo) as (server, reader, writer):
        address, serving = server.sockets[0].getsockname(), asyncio.create_task(server.serve_forever())
        await asyncio.sleep(0.01)
        notes = [server.is_serving()]
        with pytest.raises(OSError, match="in use") as error:
            await asyncio.start_server(echo, *address)
        server.close()
        notes += [server.is_serving(), error.value.errno == errno.EADDRINUSE, server.sockets]
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection(*address)
        closed = asyncio.create_task(server.wait_closed())
        await asyncio.sleep(0.05)
        notes.append(closed.done())  # only since Python 3.12 it waits for open connections
        writer.write(b"still open")
        notes.append(await reader.read(10))  # newer releases of Python 3.13 have closed the connection
        writer.close()
        await closed
        with pytest.raises(asyncio.CancelledError):
            await serving
        return notes


@program
async def server_that_starts_later() -> object:
    server = await asyncio.start_server(echo, "127.0.0.1", 0, start_serving=False)
    address = server.sockets[0].getsockname()
    with pytest.raises(ConnectionRefusedError):
        await asyncio.open_connection(*address)
    await server.start_serving()
    _, writer = await asyncio.open_connection(*address)
    writer.close()
    await writer.wait_closed()
    server.close()
    return "served"


@program
async def plain_sockets() -> object:
    """Without streams: asyncio's functions for sockets, and `select` on a thread."""
    loop = asyncio.get_running_loop()
    with socket.socket() as listener, socket.socket() as client:
        listener.bind(("127.0.0.1", 0))
        listener.listen()
        for sock in (listener, client):
            sock.settimeout(0)
        connecting = asyncio.create_task(loop.sock_connect(client, listener.getsockname()))
        accepted, _ = await loop.sock_accept(listener)
        await connecting
        with accepted:
            nothing = await asyncio.to_thread(select.select, [client], [client], [], 0.01)
            await loop.sock_sendall(accepted, b"hello")
            readable, _, _ = await asyncio.to_thread(select.select, [client], [], [], 30)
            with pytest.raises(BlockingIOError):
                accepted.recv(1)
        return list(map(len, nothing)), len(readable), b"".join([await loop.sock_recv(client, 5) for _ in range(1)])[:1]


@program
async def blocking_client_and_server() -> object:
    """The HTTP server of Python on a thread, and clients on others, while the event loop is blocked."""

    class Hello(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            time.sleep(0.01)
            self.send_response(200)
            self.end_headers()
            self.wfile.write(self.path.encode())

        def log_message(self, *_: object) -> None: ...

    def get(url: str) -> bytes:
        with urllib.request.urlopen(url, timeout=30) as response:
            return bytes(response.read())

    class Server(socketserver.ThreadingMixIn, http.server.HTTPServer):
        daemon_threads = True

    with Server(("127.0.0.1", 0), Hello) as server, ThreadPoolExecutor(3) as pool:
        serving = threading.Thread(target=partial(server.serve_forever, poll_interval=0.01))
        serving.start()
        pages = list(pool.map(get, [f"http://127.0.0.1:{server.server_port}/{number}" for number in range(3)]))
        server.shutdown()
        serving.join()
    return pages


@program
async def closed_sockets_end_their_threads() -> object:
    notes = []

    def accept() -> None:
        while len(notes) < 2:
            try:
                with suppress(TimeoutError):
                    listener.accept()
            except OSError as error:
                notes.append(error.errno == errno.EBADF)

    listener = socket.create_server(("127.0.0.1", 0))
    with socket.create_connection(listener.getsockname()) as client, listener.accept()[0]:
        reading = threading.Thread(target=lambda: notes.append(client.recv(1)))
        reading.start()
        await asyncio.sleep(0.01)
        client.shutdown(socket.SHUT_RDWR)
        reading.join()
    listener.settimeout(0.01)
    listener.close()
    await asyncio.to_thread(accept)
    return notes


@program
async def connections_that_do_not_block() -> object:
    """As in a library with a loop of its own: one connection is accepted, and one is refused."""
    if sys.platform != "linux":  # other systems report other events
        return True
    notes: list[object] = []
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        for server in (listener, deaf):
            with socket.socket() as client:
                client.settimeout(0)
                notes.append(client.connect_ex(server.getsockname()))
                poll = select.poll()
                poll.register(client, select.POLLOUT | select.POLLERR)
                notes += [events & (select.POLLOUT | select.POLLERR) for _, events in poll.poll(30_000)]
                notes.append(client.connect_ex(server.getsockname()) or errno.EISCONN)
    return notes
