"""Send a scenario's requests to simulated agents, from a client process on a separate host."""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Coroutine
from contextvars import Context
from dataclasses import replace
from functools import partial
from io import BytesIO
from typing import Final

import aiohttp

from raftsim.agent.acl_settings import RESET_FILE
from raftsim.agent_sim.client_context import ClientContext
from raftsim.agent_sim.disk import SERVER_DIR
from raftsim.agent_sim.world import AgentWorld
from raftsim.http.send_once import send_once
from raftsim.scenario.live.server_links import SETTINGS, ServerLinks
from raftsim.scenario.model.operator_calls import OUTCOME, OWNER_TOKEN, Call, Reply, outcome_of
from raftsim.scenario.model.target import TargetError
from raftsim.scenario.simulated.sim_api import BROKEN_CONNECTION, REFUSED_CONNECTION
from raftsim.server.requests import LINK_LOST, REFUSED, UNKNOWN, UNREACHABLE, Command, Outcome, Query
from raftsim.trace.events import CRASH, Event

_Job = Callable[[ClientContext], Coroutine[None, None, None]]
_Done = Callable[[Outcome], None]

# A request waits this long, so that the client has noticed a crash or a restart at the same instant.
_SEND_DELAY_S: Final = 0.0002
_HOST: Final = "scenario client"  # not a valid server name
_TIMEOUT: Final = aiohttp.ClientTimeout(total=SETTINGS.answer_timeout_s)


class AgentCall:
    """Implements `CallTicket`."""

    reply: Reply | None = None


class AgentClients:
    """Implements `sim.clients.ClientTarget`. Callbacks run on the world's timeline, outside of any process."""

    def __init__(self, world: AgentWorld, *, acl: bool) -> None:
        self._world = world
        self._acl = acl
        self._links = ServerLinks()
        self._jobs: asyncio.Queue[_Job] = asyncio.Queue()
        self._process = world.spawn(self._run_jobs, _HOST)
        self._embedded: defaultdict[str, list[_Done]] = defaultdict(list)  # pending requests, by server
        if acl:
            world.recorder.add_observer(self._fail_embedded)

    @property
    def names(self) -> tuple[str, ...]:
        return self._world.names

    @property
    def now(self) -> float:
        return self._world.now

    def after(self, delay_s: float, act: Callable[[], None]) -> None:
        self._world.timeline.at(self.now + delay_s, lambda _: act(), None)

    def submit(self, name: str, request: Command | Query, done: _Done) -> None:
        def finish(outcome: Outcome) -> None:
            self._world.timeline.at(self.now, done, outcome)

        async def send(_: ClientContext) -> None:
            finish(await self._links.send(self._world.rpc_address(name), request))

        if self._acl:
            self._submit_embedded(name, request, finish)
        else:
            self._start(send)

    def call(self, name: str, call: Call) -> AgentCall:
        async def send(context: ClientContext) -> None:
            ticket.reply = await _send_http(context, self._world.url(name), call)

        if self._acl and call.as_owner:
            call = replace(call, token=OWNER_TOKEN)
        ticket = AgentCall()
        self._set_reset_index(name, call.reset_index)
        self._start(send)
        return ticket

    def _set_reset_index(self, name: str, index: int) -> None:
        files = self._world.disk(name).files
        try:
            if files.exists(SERVER_DIR / RESET_FILE):
                files.directory(SERVER_DIR).remove(RESET_FILE)
            if index:
                files.write(SERVER_DIR / RESET_FILE, str(index).encode())
        except OSError as error:
            raise TargetError(f"can't change {RESET_FILE} on {name}: {error.strerror}") from None

    def _start(self, job: _Job) -> None:
        self._world.timeline.at(self.now + _SEND_DELAY_S, self._enqueue, job)

    def _enqueue(self, job: _Job) -> None:
        self._process.loop.call_soon_threadsafe(self._jobs.put_nowait, job, context=Context())

    async def _run_jobs(self, context: ClientContext) -> None:
        async with asyncio.TaskGroup() as tasks:
            while True:
                job = await self._jobs.get()
                tasks.create_task(job(context))

    def _submit_embedded(self, name: str, request: Command | Query, done: _Done) -> None:
        """Submit a request as a program that embeds the agent would. With ACLs, agents reject ordinary clients."""
        host = self._world.servers[name]
        if host.process is None or host.agent is None:
            done(Outcome(REFUSED, reason=UNREACHABLE))
            return
        self._embedded[name].append(done)
        finish = partial(self._finish_embedded, name, done)
        host.process.loop.call_soon_threadsafe(host.agent.client_request, request, finish, context=Context())

    def _finish_embedded(self, name: str, done: _Done, outcome: Outcome) -> None:
        if done in self._embedded[name]:
            self._embedded[name].remove(done)
            done(outcome)

    def _fail_embedded(self, event: Event) -> None:
        if event.kind == CRASH:
            for done in self._embedded.pop(event.node, ()):
                done(Outcome(UNKNOWN, reason=LINK_LOST))


async def _send_http(context: ClientContext, url: str, call: Call) -> Reply:
    headers = {"X-Nomad-Token": call.token} if call.token else {}
    try:
        async with (
            context.http(timeout=_TIMEOUT, middlewares=(send_once,), headers=headers) as session,
            session.request(call.method, url + call.target, data=_stream(call.body), allow_redirects=False) as response,
        ):
            outcome = outcome_of(response.status, response.headers.get(OUTCOME))
            return Reply(response.status, await response.read(), outcome)
    except aiohttp.ClientConnectorError:
        return Reply(0, REFUSED_CONNECTION, REFUSED)
    except aiohttp.ClientError, TimeoutError:
        return Reply(0, BROKEN_CONNECTION, UNKNOWN)


def _stream(body: bytes) -> BytesIO | None:
    return BytesIO(body) if body else None  # aiohttp warns about a large body that's passed as bytes.
