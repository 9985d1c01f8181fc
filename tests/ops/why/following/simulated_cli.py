"""Runs raftsim's commands against simulated agents, by replacing their connections and clocks."""

import io
import shlex
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from dataclasses import replace
from functools import partial
from http.client import HTTPResponse
from types import SimpleNamespace

import aiohttp
import pytest

from raftsim.agent_sim.world import AgentWorld
from raftsim.api_client import client
from raftsim.cli.command_tree import run_command
from raftsim.cli.commands import operator_raft
from raftsim.ops.why import watch
from raftsim.ops.why.diagnosis import Diagnosis
from raftsim.products.observation import Observation, Reachability, Round, Source, host_in
from raftsim.products.raftsim.observe import OBSERVER, observation_of
from raftsim.products.servers import Servers
from raftsim.server.requests import ReadStatus
from raftsim.virtual.cpython_internals import as_running_loop


@contextmanager
def connected(world: AgentWorld, token: str) -> Iterator[None]:
    clock = SimpleNamespace(monotonic=lambda: world.now, sleep=world.run)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(client, "Connection", partial(_Connection, world))
        patch.setattr(watch, "Surveyor", partial(_Surveyor, world))
        patch.setattr(watch, "time", clock)
        patch.setattr(operator_raft, "time", clock)
        patch.setenv("NOMAD_TOKEN", token)
        yield


def run(command: str, stdin: str = "") -> str:
    """Run a command line. Return its error, or "" if it succeeds."""
    program, *arguments = shlex.split(command)
    assert program == "raftsim"
    with (
        pytest.MonkeyPatch.context() as patch,
        redirect_stdout(io.StringIO()),
        redirect_stderr(io.StringIO()) as errors,
    ):
        patch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(stdin.encode())))
        return f"{command}: {errors.getvalue()}" if run_command(arguments) else ""


def diagnose(addresses: Sequence[str], keep: str = "") -> Diagnosis:
    return watch.watch(Servers([client.Client(address) for address in addresses]), keep=keep)


def server_at(world: AgentWorld, address: str) -> str | None:
    names = [name for name in world.names if host_in(world.url(name)) == host_in(address)]
    return max(names, key=world.is_up, default=None)


class _Connection:
    """Sends each request from a host that the storm hasn't touched."""

    def __init__(self, world, server, deadline):
        self._world, self._server, self.deadline = world, server, deadline

    def request(self, method, target, headers, body=b""):
        async def exchange(context):
            url = f"http://{self._server.authority}{target}"
            try:
                async with (
                    context.http(timeout=aiohttp.ClientTimeout(client.TIMEOUT_S)) as session,
                    session.request(method, url, headers=headers, data=body or None) as reply,
                ):
                    head = f"HTTP/1.0 {reply.status}\r\nRaftsim: {reply.headers.get('Raftsim')}\r\n\r\n"
                    return head.encode() + await reply.read()
            except (aiohttp.ClientError, OSError) as error:
                return OSError(repr(error))

        result = self._world.call(exchange, "shell")
        if isinstance(result, OSError):
            raise result
        response = HTTPResponse(SimpleNamespace(makefile=lambda _: io.BytesIO(result)))
        response.begin()
        return response

    def close(self):
        """There's nothing to close, because each request has its own session."""


class _Surveyor:
    """Reads the statuses directly, because the real surveyor needs threads. The live tests cover that one."""

    observer = OBSERVER

    def __init__(self, world, servers, _product):
        self._world, self._started = world, world.now
        self._given = [one.address for one in servers.clients]

    @property
    def elapsed_s(self):
        return self._world.now - self._started

    def collect(self, _until_s, **_options):
        observations = [self._observe(address, Source.GIVEN) for address in self._given]
        peers = sorted({member.address for seen in observations for member in seen.members})
        guesses = [f"http://{host_in(peer)}:4646" for peer in peers]
        observations += [self._observe(address, Source.GUESSED) for address in guesses if address not in self._given]
        peers += [seen.raft_address for seen in observations if seen.responded]
        return Round(observations=tuple(observations), ports={peer: self._reach(peer) for peer in peers}), True

    def _reach(self, address):
        name = server_at(self._world, address)
        if name is None or not self._world.servers[name].interface.has_power:
            return Reachability.UNREACHABLE
        if self._world._environment.subnet.unroutable[name]:
            return Reachability.UNREACHABLE
        if self._world.is_paused(name):
            return Reachability.SILENT
        return Reachability.OK if self._world.servers[name].agent else Reachability.REFUSED

    def _observe(self, address, source):
        observation = Observation(address=address, reach=self._reach(address))
        if observation.responded:
            name = server_at(self._world, address)
            agent = self._world.servers[name].agent
            status = {"cluster_id": agent.cluster_id, "history_id": agent.history_id, **self._world.status(name)}
            observation = observation_of(address, status)
            process = self._world.servers[name].process
            with as_running_loop(process.loop):
                process.call(lambda: agent.client_request(ReadStatus(probe=True), lambda _: None))
            process.wake()
        return replace(observation, source=source, at_s=self.elapsed_s)
