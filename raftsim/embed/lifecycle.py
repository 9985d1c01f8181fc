"""Start and stop an embedded server, and report its failure to the program that embeds it."""

import asyncio
import logging
import os
from collections.abc import AsyncIterator, Iterable, Mapping
from contextlib import asynccontextmanager
from typing import Final

from raftsim.agent.agent import Agent
from raftsim.agent.in_process import defer_cancellation, start_agent
from raftsim.agent.runtime import Runtime
from raftsim.base.quoting import escaped
from raftsim.client.settings import ClientSettings
from raftsim.embed.arguments import agent_config, check_timeout, create_machine
from raftsim.embed.leadership import Leadership
from raftsim.embed.local_channel import LocalChannel, LocalClient
from raftsim.embed.server import EmbeddedServer
from raftsim.machine.plain_class import MachineFactory
from raftsim.server.storage.errors import StorageError
from raftsim.trace.events import APPLY, ROLE

_logger: Final = logging.getLogger("raftsim.agent")


class ServerFailed(Exception):
    """An embedded server couldn't start, or halted because of a fatal error such as a disk failure.

    `address` identifies the server, and `reason` describes the error.
    """

    def __init__(self, address: str, reason: str) -> None:
        super().__init__(address, reason)
        self.address = address
        self.reason = reason

    def __str__(self) -> str:
        return f"server {self.address} failed: {self.reason}"


@asynccontextmanager
async def serve(
    machine: MachineFactory,
    *,
    data_dir: str | os.PathLike[str],
    bind: str,
    peers: Iterable[str],
    advertise: str | None = None,
    http: str | None = None,
    config: Mapping[str, object] | None = None,
    timeout_s: float = 30.0,
) -> AsyncIterator[EmbeddedServer]:
    """Run a live server in the current event loop for the duration of an `async with` block.

    The block starts once the ports are open, which may be before there's a leader. However the block ends, the server
    releases its ports, threads, and data directory. It remains a member of the cluster.

    - `machine` is a `Replicated` class, or any callable that returns an empty state machine. It's called once. Its
      result is wrapped in `Sessions` unless it's wrapped already.
    - `data_dir` holds the log and the snapshots. It's created if necessary.
    - `bind` is the `host:port` to listen on for other servers and for `raftsim.client.Client`.
    - `peers` lists the addresses of all initial servers, including this one. With an empty list, the server waits to
      be added to an existing cluster. Once the cluster has had a leader, the log determines the membership.
    - `advertise` is the address that other servers connect to, if that isn't `bind`.
    - `http` is the `host:port` of the operator API, which is off by default.
    - `config` holds other keys of an agent's configuration file, such as `{"server": {"raft_multiplier": 2}}`.
    - `timeout_s` is how long to keep retrying a request.

    Raises ConfigError if an argument is invalid, and ServerFailed if the server can't start. If the server fails later,
    the block is canceled and the `async with` statement raises ServerFailed.
    """
    check_timeout(timeout_s)
    address = advertise or bind
    settings = agent_config(
        data_dir=data_dir, bind=bind, advertise=address, peers=peers, http=http, config=config or {}
    )
    for warning in settings.warnings:
        _logger.warning("%s", escaped(warning))
    state_machine = create_machine(machine)
    failure = _Failure(address)
    leadership = Leadership()
    runtime = Runtime(observer={ROLE: leadership.role_changed, APPLY: leadership.applying})
    process = os.getpid()
    try:
        agent = await start_agent(
            settings, None, failure.report, machine=state_machine, serves_api=http is not None, runtime=runtime
        )
    except (OSError, StorageError) as error:
        raise ServerFailed(address, str(error)) from error
    leadership.follow(lambda: agent.node.leader_token)
    channel = LocalChannel(agent, ClientSettings(timeout_s=timeout_s), has_failed=lambda: failure.error is not None)
    client = LocalClient(address, channel)
    try:
        async with failure.interrupting():
            yield EmbeddedServer(address, agent, channel, client, leadership)
    finally:
        if os.getpid() == process:  # A forked child that exits through this block must leave the server's data alone.
            leadership.close()
            await defer_cancellation(_stop(client, agent))
    failure.check()  # Closing the session writes to the disk.


async def _stop(client: LocalClient, agent: Agent) -> None:
    try:
        await client.close()
    finally:
        await agent.stop()


class _Failure:
    """A server's first fatal error, if it has had one."""

    def __init__(self, address: str) -> None:
        self.error: ServerFailed | None = None
        self._address = address
        self._scope: asyncio.Timeout | None = None

    def report(self, reason: str) -> None:
        if self.error is None:
            self.error = ServerFailed(self._address, reason)
            _logger.error("%s", self.error)  # A simultaneous cancellation would hide the exception.
            if self._scope is not None:
                self._scope.reschedule(asyncio.get_running_loop().time())

    def check(self) -> None:
        if self.error is not None:
            raise self.error

    @asynccontextmanager
    async def interrupting(self) -> AsyncIterator[None]:
        """Cancel the block if the server fails, and raise ServerFailed."""
        self.check()
        try:
            # A timeout tells its own cancellation from the program's. So does a task group, but that would wrap the
            # program's exceptions in an exception group.
            async with asyncio.timeout(None) as self._scope:
                yield
        except Exception as error:
            if self.error is not None and isinstance(error, TimeoutError):
                raise self.error from None
            self.check()
            raise
        finally:
            self._scope = None
