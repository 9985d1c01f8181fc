"""Programs with streams and sockets give the same results in virtual and real time."""

import asyncio
import errno
import http.server
import select
import socket
import socketserver
import sys
import threading
import time
import urllib.request
from collections.abc import AsyncIterator, Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, suppress
from functools import partial
from typing import Any

import pytest

from tests.testing.virtual.programs import PROGRAMS, Program, compare_with_real_time, program


@pytest.mark.parametrize("program", PROGRAMS[__name__])
def test_virtual_time_matches_real_time(program: Program) -> None:
    compare_with_real_time(program)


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
async def stream_reads() -> object:
    async with connected(echo) as (_, reader, writer):
        for line in (b"one\n", b"two;", b"three", b"rest"):
            writer.write(line)
        writer.write_eof()
        found = [await reader.readline(), await reader.readuntil(b";"), await reader.readexactly(5)]
        with pytest.raises(asyncio.IncompleteReadError) as error:
            await reader.readexactly(100)
        return found, error.value.partial, reader.at_eof(), await reader.read()


@program
async def stream_limit() -> object:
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
async def backpressure() -> object:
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
async def protocol_lifecycle() -> object:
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
    async def send_addresses(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(repr([writer.get_extra_info("peername"), writer.get_extra_info("sockname")]).encode())
        writer.close()

    async with connected(send_addresses) as (_, reader, writer):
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
        notes.append(closed.done())
        writer.write(b"still open")
        notes.append(await reader.read(10))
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
    """Run Python's HTTP server on a thread, and clients on others, while the event loop is blocked."""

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
async def close_unblocks_threads() -> object:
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
async def nonblocking_connect() -> object:
    """As in a library with a custom event loop: one connection is accepted, and one is refused."""
    if sys.platform != "linux":  # other systems report other events
        return True
    notes: list[object] = []
    with socket.create_server(("127.0.0.1", 0)) as listener, socket.socket() as not_listening:
        not_listening.bind(("127.0.0.1", 0))
        for server in (listener, not_listening):
            with socket.socket() as client:
                client.settimeout(0)
                notes.append(client.connect_ex(server.getsockname()))
                poll = select.poll()
                poll.register(client, select.POLLOUT | select.POLLERR)
                notes += [events & (select.POLLOUT | select.POLLERR) for _, events in poll.poll(30_000)]
                notes.append(client.connect_ex(server.getsockname()) or errno.EISCONN)
    return notes
