"""Pass a program's requests directly to its embedded server, so that they need no certificate or token."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from raftsim.agent.agent import Agent
from raftsim.client.channel import CLOSED
from raftsim.client.client import Client
from raftsim.client.session import ClientSession
from raftsim.client.settings import ClientSettings
from raftsim.machine.boundary import has_list
from raftsim.machine.decoder import decode_trusted
from raftsim.machine.sessions import close_command
from raftsim.network.time_slices import TimeSlices
from raftsim.network.wire.client_protocol import Answer, ClientRequest, encode_list
from raftsim.network.wire.frames import HEADER_BYTES
from raftsim.network.wire.message_codec import OUTCOMES, REQUESTS
from raftsim.network.wire.packing import pack
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.requests import INVALID, REFUSED, Command, Outcome, Request


class LocalChannel:
    """Implements `Channel` for an agent in the same event loop.

    Requests and results are still encoded and decoded. That way, they never share an object with the state machine,
    and they have the same types on every server and in a remote client.
    """

    def __init__(self, agent: Agent, settings: ClientSettings, has_failed: Callable[[], bool]) -> None:
        self.settings = settings
        self._agent = agent
        self._has_failed = has_failed
        self._closed = False
        self._time_slices = TimeSlices()
        self._loop = asyncio.get_running_loop()

    async def call(self, request: Request) -> Outcome:
        """Submit a request once. The server forwards it to the leader if necessary."""
        if asyncio.get_running_loop() is not self._loop:
            raise RuntimeError("this server runs in another event loop; use asyncio.run_coroutine_threadsafe")
        # Some requests complete immediately, so a program that polls would otherwise starve the server.
        await asyncio.sleep(0)
        if self._closed or self._has_failed():
            return Outcome(REFUSED, reason=CLOSED, detail="the embedded server has stopped")
        try:
            request = REQUESTS.from_plain(decode_trusted(pack(REQUESTS.to_plain(request))))
        except (ValueError, ProtocolViolation) as error:
            return Outcome(REFUSED, reason=INVALID, detail=str(error))
        outcome = await self._submit(request)
        if has_list(outcome.value):
            frame = await self._time_slices.run(encode_list(Answer(0, outcome, "")))
            _, plain_outcome, _ = decode_trusted(frame[HEADER_BYTES:])
            return OUTCOMES.from_plain(plain_outcome)
        return outcome

    async def _submit(self, request: Request) -> Outcome:
        future: asyncio.Future[Outcome] = self._loop.create_future()

        def done(outcome: Outcome) -> None:
            if not future.done():
                # Copy the value before the next command can change it. A lazy list never changes.
                value = outcome.value if has_list(outcome.value) else decode_trusted(pack(outcome.value))
                future.set_result(replace(outcome, value=value))

        self._agent.client_request(request, done)
        try:
            return await future
        except asyncio.CancelledError:
            self._agent.clients_gone([done])
            raise

    async def send(self, request: ClientRequest, within_history: str | None) -> tuple[Outcome, str]:  # noqa: ARG002
        """Submit a request. `within_history` always matches, because an agent never changes its history."""
        outcome = await self.call(request)
        return outcome, self._agent.history_id

    async def close_session(self, session: ClientSession) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(self.settings.connect_timeout_s):
                await self.call(Command(close_command(session.id)))

    async def close(self) -> None:
        self._closed = True


class LocalClient(Client):
    """A client that has the usual session and retries, but never opens a connection."""

    def __init__(self, address: str, channel: LocalChannel) -> None:
        super().__init__([address], settings=channel.settings)
        self._connections = channel
