"""Attach the observer to each kind of cluster."""

import asyncio
import json
import subprocess
import sys
import time
from contextlib import contextmanager
from urllib.parse import urlsplit

from raftsim.machine.variables import put_command
from raftsim.server.requests import Command, Query, ReadStatus
from tests.scenario.outside import observer
from tests.scenario.outside.observer import HttpTransport, Log, Observer

PROTOCOL, AGENT, LIVE = "protocol", "agent", "live"
WRITE_INTERVALS_S = {PROTOCOL: 0.005, AGENT: 0.01, LIVE: 0.01}


@contextmanager
def observe(tier, target, status_interval_s):
    """Start the observer, and wait for its first acknowledged write."""
    world = target.fault_table.world
    intervals = WRITE_INTERVALS_S[tier], status_interval_s
    if tier != LIVE:
        yield _Simulated(tier, world, intervals)
        return
    addresses = {name: ("127.0.0.1", node.plan.http_port) for name, node in world.cluster.nodes.items()}
    # Reading the run's clock takes no time unless this process is descheduled, which the minimum rules out.
    epoch = min(-target.now() + time.monotonic() for _ in range(5))
    command = [sys.executable, "-I", "-S", observer.__file__, json.dumps([addresses, epoch, *intervals])]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield _Live(process)
        finally:
            process.kill()


class _Live:
    """The observer runs in a separate process, so that the run can't delay it."""

    def __init__(self, process):
        self._process = process
        assert process.stdout.readline()

    def set_writing(self, is_writing):
        print(json.dumps(is_writing), file=self._process.stdin, flush=True)

    def finish(self):
        return Log.from_json(self._process.communicate()[0])


class _Simulated:
    def __init__(self, tier, world, intervals):
        self._world = world
        self._observer = None
        if tier == PROTOCOL:
            self._observer = Observer(_ProtocolTransport(world), world.names, *intervals)
        else:
            world.spawn(lambda _: self._run_process(world, intervals), "observer")
        assert self._world.run_until(lambda: bool(self._observer and self._observer.log.writes), 10)

    def set_writing(self, is_writing):
        self._observer.is_writing = is_writing

    def finish(self):
        self._observer.is_stopped = True
        self._world.run_until(lambda: self._observer.is_finished, 0.1)
        return self._observer.log

    async def _run_process(self, world, intervals):
        urls = {name: urlsplit(world.url(name)) for name in world.names}
        transport = HttpTransport({name: (url.hostname, url.port) for name, url in urls.items()}, lambda: world.now)
        self._observer = Observer(transport, world.names, *intervals)
        await asyncio.Event().wait()


class _ProtocolTransport:
    """Hands requests directly to the servers, because the protocol tier has no sockets."""

    def __init__(self, world):
        self._world = world
        self.after = world.after

    def now(self):
        return self._world.now

    def write(self, server, done):
        command = Command(put_command("default", "observer", {"a": str(self.now())}, None, 0))
        self._send(server, command, lambda result: result["index"], done)

    def status(self, server, done):
        self._send(server, ReadStatus(), dict, done)

    def list(self, server, done):
        query = Query(("list", "default", ""))
        self._send(server, query, lambda result: [variable["Path"] for variable in result["variables"]], done)

    def _send(self, server, request, parse, done):
        self._world.submit(server, request, lambda outcome: done(parse(outcome.value) if outcome.ok else None))
