"""An HTTP client that checks every response, and never resends a request."""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Mapping
from typing import Any, Final, Protocol, Self
from urllib.parse import parse_qsl

import aiohttp
from aiohttp.http_exceptions import ContentEncodingError

from raftsim.agent_sim.client_context import ClientContext
from raftsim.bughunt.agent_swarm.oracle import archives, operator_checks, status_checks
from raftsim.bughunt.agent_swarm.oracle.http_checks import check_response, outcome_of, parsing
from raftsim.bughunt.agent_swarm.oracle.member_requests import requested_change
from raftsim.bughunt.agent_swarm.oracle.reply import Reply
from raftsim.bughunt.agent_swarm.oracle.request_style import Style
from raftsim.bughunt.agent_swarm.oracle.results import RESPONSES
from raftsim.bughunt.agent_swarm.oracle.truth import Call, Truth
from raftsim.bughunt.agent_swarm.oracle.writes import Requested
from raftsim.http.send_once import send_once
from raftsim.server.requests import REFUSED

_PLAIN: Final = Style()
_SNAPSHOT: Final = "/v1/operator/snapshot"
_CHECKS: Final[Mapping[tuple[str, str, int], Callable[[Truth, Reply], None]]] = {
    ("GET", "/v1/operator/raft/configuration", 200): operator_checks.check_configuration,
    ("DELETE", "/v1/operator/raft/peer", 200): operator_checks.check_removal,
    ("PUT", "/v1/operator/raft/transfer-leadership", 200): operator_checks.check_transfer,
    ("PUT", "/v1/operator/raft/transfer-leadership", 400): operator_checks.check_rejected_transfer,
    ("GET", "/v1/raftsim/members", 200): operator_checks.check_members,
    ("GET", "/v1/status/leader", 200): operator_checks.check_leader,
    ("GET", "/v1/status/peers", 200): operator_checks.check_peers,
    ("GET", "/v1/raftsim/status", 200): status_checks.check_status,
    ("GET", "/v1/agent/self", 200): status_checks.check_agent,
    ("GET", "/v1/metrics", 200): status_checks.check_metrics,
    ("GET", "/v1/agent/health", 200): status_checks.check_agent_health,
    ("GET", "/v1/agent/health", 500): status_checks.check_agent_health,
    ("GET", "/v1/operator/autopilot/health", 200): status_checks.check_autopilot_health,
    ("GET", "/v1/operator/autopilot/health", 429): status_checks.check_autopilot_health,
    ("GET", _SNAPSHOT, 200): archives.check_backup,
}


class Shared(Protocol):
    """The parts of the Oracle that all users share."""

    token: str
    addresses: list[str]
    changed_at: float
    truth: Truth
    requested: Requested


class HttpApi:
    """One user's connections. Use it as an async context manager."""

    def __init__(self, shared: Shared, context: ClientContext, user: str) -> None:
        self._shared = shared
        self._truth = shared.truth
        self._context = context
        self._user = user
        self._known_ips: defaultdict[str, set[str]] = defaultdict(set)

    async def __aenter__(self) -> Self:
        _ignore_failed_uploads()
        self.session = self._new_session()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.session.close()

    async def reconnect(self) -> None:
        """Forget the pooled connections and cached DNS results."""
        await self.session.close()
        self.session = self._new_session()

    def _new_session(self) -> aiohttp.ClientSession:
        return self._context.http(middlewares=[send_once], timeout=aiohttp.ClientTimeout())

    async def request(
        self,
        via: str,
        method: str,
        path: str,
        *,
        body: bytes | None = None,
        timeout_s: float = 5.0,
        token: str | None = None,
        style: Style = _PLAIN,
        on_line: Callable[[Reply, bytes], None] | None = None,
    ) -> Reply:
        """Send a request to the server named `via`. Network errors and timeouts are outcomes, not exceptions.

        `token` defaults to the management token. With `on_line`, a successful response is read as a stream of lines.
        """
        route, _, query_text = path.partition("?")
        query = dict(parse_qsl(query_text, keep_blank_values=True))
        stale = method == "GET" and query.get("stale", "false") != "false"
        call = Call(self._user, f"{method} {path}", self._truth.world.now, via, stale)
        reply = Reply(call, method, route, query, self._shared.token if token is None else token)
        restore = archives.requested_restore(reply, body) if body and route == _SNAPSHOT else None
        if restore is not None:
            self._shared.requested.restores.append(restore)
        if change := requested_change(self._truth, reply, body):
            self._shared.requested.changes.append(change)
        host = self._truth.world.servers[via]
        ip, url = host.ip, self._url(via) + path
        self._truth.unanswered[self._user] += 1
        self._truth.peak_unanswered |= self._truth.unanswered
        try:
            async with (
                asyncio.timeout(timeout_s),
                self.session.request(method, url, **style.options(reply.token, body)) as response,
            ):
                if host.ip != ip:
                    raise ConnectionError("the response may be from the address's next owner")
                if on_line is not None and response.ok:
                    self._receive(reply, response, b"")
                    async for line in response.content:
                        on_line(reply, line)
                else:
                    self._receive(reply, response, await response.read())
        except aiohttp.ClientConnectorError:
            reply.outcome = REFUSED
        except aiohttp.ClientResponseError as error:
            self._truth.fail(RESPONSES, call, f"got invalid HTTP: {error.message}")
        except (aiohttp.ClientError, OSError) as error:
            if isinstance(error.__cause__, ContentEncodingError):
                self._truth.fail(RESPONSES, call, "got a body that can't be decompressed")
        if restore is not None:
            archives.settle_restore(self._truth, reply, restore)
        if change is not None:
            change.settle(reply, self._truth.world.now)
        return reply

    def _url(self, name: str) -> str:
        """Bypass the DNS cache once a server has moved, because the checks must know which server responds."""
        world = self._truth.world
        ip, url = world.servers[name].ip, world.url(name)
        self._known_ips[name].add(ip)
        return url.replace(world.hostname(name), ip) if len(self._known_ips[name]) > 1 else url

    def _receive(self, reply: Reply, response: aiohttp.ClientResponse, body: bytes) -> None:
        self._truth.unanswered[self._user] -= 1
        reply.status = response.status
        reply.headers = response.headers
        reply.body = body
        reply.outcome = outcome_of(reply)
        with parsing(self._truth, reply):
            check_response(self._truth, reply, has_acls=bool(self._shared.token))
            check = _CHECKS.get((reply.method, reply.path, reply.status))
            if check is not None and "X-Raft-Outcome" not in reply.headers:
                check(self._truth, reply)
            elif reply.method == "DELETE" and b"was not found in the Raft configuration" in body:
                operator_checks.check_not_found(self._truth, reply)


def _ignore_failed_uploads() -> None:
    """aiohttp sends a body in a separate task, and doesn't always retrieve its error if the connection breaks."""
    loop = asyncio.get_running_loop()
    report = loop.get_exception_handler()
    assert report is not None

    def handle(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        if not isinstance(context.get("exception"), aiohttp.ClientConnectionError):
            report(loop, context)

    loop.set_exception_handler(handle)
