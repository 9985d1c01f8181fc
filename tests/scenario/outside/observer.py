"""A client that writes to every server at a high rate, and records its own responses.

It imports nothing from raftsim, so it can't share a bug with the figures. As a script, it observes live servers.
"""

import asyncio
import json
import sys
import time
from collections import deque
from functools import partial
from itertools import cycle
from typing import NamedTuple

MAX_PENDING = 64  # per server, which accepts 100 connections from one address
_BODY = '{"Items": {"a": "b"}}'


class Write(NamedTuple):
    """An acknowledged write, which proves that a leader could commit at some point between these times."""

    server: str
    sent_s: float
    acknowledged_s: float
    index: int


class Sighting(NamedTuple):
    """What a server said about itself. A leader is `ready` once it has committed an entry in its term."""

    server: str
    sent_s: float
    received_s: float
    term: int
    has_leader: bool
    ready: bool


class Log(NamedTuple):
    """Everything that the observer knows. `stored` has the paths that it read back at the end, if it could."""

    attempts: list[tuple[str, float]]  # the server and time of every write, whatever its outcome
    writes: list[Write]
    sightings: list[Sighting]
    stored: list[str] | None

    @classmethod
    def from_json(cls, text):
        attempts, writes, sightings, stored = json.loads(text)
        return cls(attempts, [Write(*row) for row in writes], [Sighting(*row) for row in sightings], stored)


class Observer:
    """Sends requests to the servers in turn, without waiting for responses.

    `transport` has the methods of `HttpTransport`. Its callbacks get None if a request fails.
    """

    def __init__(self, transport, servers, write_interval_s, status_interval_s):
        self.log = Log([], [], [], None)
        self.is_writing = True
        self.is_stopped = False
        self.is_finished = False
        self._transport = transport
        self._repeat(self._write, cycle(servers), write_interval_s, self._read_back)
        self._repeat(self._read_status, cycle(servers), status_interval_s)

    def _repeat(self, send, servers, interval_s, at_end=None):
        if self.is_stopped and at_end:
            at_end()
        else:
            send(next(servers), self._transport.now())
            self._transport.after(interval_s, partial(self._repeat, send, servers, interval_s, at_end))

    def _read_back(self):
        """List the variables through the server that acknowledged the latest write."""

        def done(paths):
            self.log = self.log._replace(stored=paths)
            self.is_finished = True

        self._transport.list(self.log.writes[-1].server, done)

    def _write(self, server, sent_s):
        def done(index):
            if index is not None:
                self.log.writes.append(Write(server, sent_s, self._transport.now(), index))

        if self.is_writing:
            self.log.attempts.append((server, sent_s))
            self._transport.write(server, done)

    def _read_status(self, server, sent_s):
        def done(status):
            if status is not None:
                state = status["term"], bool(status["leader"]), status["ready"]
                self.log.sightings.append(Sighting(server, sent_s, self._transport.now(), *state))

        self._transport.status(server, done)


class HttpTransport:
    """A minimal HTTP client for a real or simulated event loop. `addresses` has each server's host and port."""

    def __init__(self, addresses, now):
        self.now = now
        self._addresses = addresses
        self._loop = asyncio.get_running_loop()
        self._idle = {server: [] for server in addresses}
        self._pending = {server: deque() for server in addresses}

    def after(self, delay_s, callback):
        self._loop.call_later(delay_s, callback)

    def write(self, server, done):
        self._start(server, "PUT /v1/var/observer", _BODY, lambda variable: done(variable and variable["ModifyIndex"]))

    def status(self, server, done):
        self._start(server, "GET /v1/raftsim/status", "", done)

    def list(self, server, done):
        self._start(server, "GET /v1/vars", "", lambda found: done(found and [entry["Path"] for entry in found]))

    def _start(self, server, target, body, done):
        pending = self._pending[server]
        if len(pending) == MAX_PENDING:
            pending.popleft().cancel()
        request = f"{target} HTTP/1.1\r\nHost: observer\r\nContent-Length: {len(body)}\r\n\r\n{body}"
        task = self._loop.create_task(self._send(server, request.encode(), done))
        pending.append(task)
        task.add_done_callback(lambda _: task in pending and pending.remove(task))

    async def _send(self, server, request, done):
        idle = self._idle[server]
        while idle and (idle[-1][0].at_eof() or idle[-1][0].exception()):
            idle.pop()[1].close()
        writer = result = None
        try:
            reader, writer = idle.pop() if idle else await asyncio.open_connection(*self._addresses[server])
            writer.write(request)
            is_ok, content = await _read_response(reader)
            idle.append((reader, writer))
            writer = None
            result = json.loads(content) if is_ok else None
        except OSError, asyncio.IncompleteReadError:
            pass
        finally:
            if writer is not None:
                writer.close()
        done(result)


async def _read_response(reader):
    status, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().lower().strip().split("\r\n")
    headers = dict(line.split(": ", 1) for line in lines)
    if "content-length" in headers:
        content = await reader.readexactly(int(headers["content-length"]))
    else:
        content, size = b"", None
        while size != 0:
            size = int(await reader.readuntil(b"\r\n"), 16)
            content += (await reader.readexactly(size + 2))[:size]
    return status.split()[1] == "200", content


async def _observe_live(addresses, epoch, write_interval_s, status_interval_s):
    """Follow the commands on stdin. Print a line after the first acknowledgment, and the log at the end."""
    transport = HttpTransport(addresses, lambda: time.monotonic() - epoch)
    observer = Observer(transport, list(addresses), write_interval_s, status_interval_s)
    await _until(lambda: observer.log.writes)
    sys.stdout.write("\n")
    sys.stdout.flush()
    while command := await asyncio.to_thread(sys.stdin.readline):
        observer.is_writing = json.loads(command)
    observer.is_stopped = True
    await _until(lambda: observer.is_finished, 2.0)
    json.dump(observer.log, sys.stdout)


async def _until(condition, within_s=60.0):
    deadline = time.monotonic() + within_s
    while not condition() and time.monotonic() < deadline:  # noqa: ASYNC110 - there is no event to wait for
        await asyncio.sleep(0.01)


if __name__ == "__main__":
    asyncio.run(_observe_live(*json.loads(sys.argv[1])))
