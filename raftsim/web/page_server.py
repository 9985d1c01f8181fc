"""Serve the web UI on 127.0.0.1, either for a trace or for a running cluster that the UI can control.

Actions require a token, and so do the events of a cluster with ACLs. The token is passed in the URL fragment, which
browsers never send to a server. A cookie wouldn't be safe, because other sites could make the browser send it.
"""

import asyncio
import hmac
import json
import logging
import secrets
import socket
import zlib
from collections.abc import Awaitable, Callable, Generator, Iterator, Mapping
from concurrent.futures import Future
from contextlib import closing
from functools import partial
from pathlib import Path
from threading import Thread
from typing import IO, Any, Final, Self

from aiohttp import BufferedReaderPayload, web

from raftsim.base.errors import Refused
from raftsim.base.input.nesting import load_json
from raftsim.http.log_filter import is_own_error
from raftsim.http.origin_check import foreign_header
from raftsim.trace.file import GZIP
from raftsim.trace.recent_events import BATCH_EVENTS
from raftsim.web.assets import HEADERS
from raftsim.web.bundle import served_files
from raftsim.web.cluster_control import Clock, LatestVerdict, LocalRepairs, StepRunner, TimeTravel
from raftsim.web.page_actions import LIST_ACTIONS, Action, ActionResult, page_actions
from raftsim.web.pending_calls import PendingCalls, in_thread
from raftsim.web.trace_parts import TraceParts

PAGE: Final = "/ui/"
MAX_VIEWERS: Final = 16
MAX_CALLS: Final = 32  # maximum number of concurrent actions and tour runs
WINDOW_S: Final = 0.03  # batching window for events
MAX_STEP_BYTES: Final = 1 << 16  # a larger step from the web UI is rejected with 413
MAX_HISTORY_BYTES: Final = 1 << 25  # largest client history that can be checked
TRACE_TYPE: Final = "application/octet-stream"
IDLE_TIMEOUT_S: Final = 60  # how long to wait for a browser that has stopped sending or reading
SHUTDOWN_TIMEOUT_S: Final = 0.1  # grace period on shutdown, after which unfinished responses are canceled

# A feed yields new trace lines. It never blocks, and yields an empty list if there are none.
Feed = Callable[[], Generator[list[str]]]
Tour = Callable[[str], bytes | None]  # returns the trace of the tour run with the given name
Handler = Callable[[web.Request], Awaitable[web.StreamResponse]]

LOGGER: Final = logging.getLogger(__name__)
LOGGER.addFilter(is_own_error)


class PageServer:
    """An HTTP server for the web UI that runs in a background thread for the duration of a `with` block.

    It listens on 127.0.0.1 at `port`, or on any free port if `port` is 0. Raises OSError if it can't listen.

    The UI opens `trace` and compares it with `other`, if given, or else follows `feed`. With neither a trace nor a
    feed, it starts the guided tour or asks for a file.

    `runner` runs steps for requests that carry the token. `tour` simulates the tour's runs. `search` reruns a scenario
    with changes or searches across many runs, which can be slow. `document` is an HTML page, such as a report, to serve
    instead of the UI. It must set its own Content Security Policy. `verdict` says how the followed cluster is doing,
    and `repairs` runs the repairs that only live servers have. `public` hides what a viewer without the token
    must not see in a verdict. With `private_events`, such a viewer can't see the cluster's events at all.
    """

    def __init__(
        self,
        port: int,
        trace: Path | None = None,
        feed: Feed | None = None,
        runner: StepRunner | None = None,
        tour: Tour = lambda _: None,
        clock: Clock | None = None,
        past: TimeTravel | None = None,
        other: Path | None = None,
        search: Callable[[dict[str, Any]], ActionResult] | None = None,
        document: str | None = None,
        verdict: LatestVerdict = lambda: None,
        repairs: LocalRepairs | None = None,
        public: Callable[[Mapping[str, Any]], Mapping[str, Any]] = dict,
        *,
        private_events: bool = False,
    ) -> None:
        self._socket = socket.create_server(("127.0.0.1", port))
        self._port = self._socket.getsockname()[1]
        self._token = secrets.token_urlsafe(16)
        self._calls = PendingCalls(MAX_CALLS)
        self._viewers = asyncio.Semaphore(MAX_VIEWERS)
        self._stopped: Future[None] = Future()
        self._thread = Thread(target=lambda: asyncio.run(self._serve()), daemon=True)
        self._parts = TraceParts.find(trace) if trace and not other else None
        self._traces = {name: path for name, path in (("trace", trace), ("other", other)) if path is not None}
        self._feed = feed
        self._tour = tour
        self._past = past
        self._is_simulated = clock is not None
        self._document = document
        self._verdict = verdict
        self._public = public
        self._private_events = private_events
        background_search = partial(in_thread, search) if search else None
        self._actions = page_actions(runner, clock, past, background_search, verdict, repairs)

    @property
    def url(self) -> str:
        """The web UI's URL, including a query that selects what to show, and the token if anything requires it."""
        content = "&".join(self._traces) or ("live" if self._feed else "")
        token = f"#token={self._token}" if (self._actions or self._private_events) and not self._document else ""
        query = f"?{content}" if content else ""
        return f"http://127.0.0.1:{self._port}{PAGE}{query}{token}"

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._stopped.set_result(None)
        self._thread.join()

    async def _serve(self) -> None:
        application = web.Application(middlewares=[self._check_host], client_max_size=MAX_HISTORY_BYTES)
        application.on_response_prepare.append(_set_headers)
        application.add_routes(self._routes())
        runner = web.AppRunner(
            application,
            access_log=None,
            logger=LOGGER,
            handler_cancellation=True,  # ends an event stream when its browser disconnects
            keepalive_timeout=IDLE_TIMEOUT_S,
            shutdown_timeout=SHUTDOWN_TIMEOUT_S,
        )
        await runner.setup()
        await web.SockSite(runner, self._socket).start()
        await asyncio.wrap_future(self._stopped)
        await runner.cleanup()

    def _routes(self) -> Iterator[web.RouteDef]:
        yield web.get("/", _redirect)
        if self._document:
            yield web.get(PAGE, partial(_send_document, self._document))
            return
        for name, path in self._traces.items():
            yield web.get(PAGE + name, partial(_send_trace, path))
        yield web.get(PAGE + "parts", self._send_parts)
        if self._feed is not None:
            yield web.get(PAGE + "live", partial(self._follow, self._feed), allow_head=False)
            yield web.get(PAGE + "cluster", self._describe_cluster)
            yield web.get(PAGE + "verdict", self._send_verdict)
        if self._past is not None:
            yield web.get(PAGE + "recorded", partial(self._send_recorded, self._past))
        for name, action in self._actions.items():
            if name == LIST_ACTIONS:
                yield web.get(PAGE + name, partial(self._list_actions, action))
            else:
                max_bytes = MAX_HISTORY_BYTES if name == "search" else MAX_STEP_BYTES
                yield web.post(PAGE + name, partial(self._handle_action, action, max_bytes))
        yield web.get(PAGE + "tour/{name:.*}", self._send_tour_run)
        yield web.get(PAGE + "{file:.*}", _send_file)

    @web.middleware
    async def _check_host(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        if foreign_header(request.headers.get("Host", ""), "", self._port):  # blocks DNS rebinding attacks
            raise web.HTTPMisdirectedRequest(text="the web UI is only available from this machine\n")
        return await handler(request)

    async def _follow(self, feed: Feed, request: web.Request) -> web.StreamResponse:
        """Stream trace lines as server-sent events until the browser disconnects."""
        self._check_viewer(request)
        if self._viewers.locked():
            raise web.HTTPServiceUnavailable(text="too many viewers; close a tab and try again\n")
        response = web.StreamResponse(headers={"Content-Type": "text/event-stream"})
        async with self._viewers:
            try:
                await response.prepare(request)
                with closing(feed()) as batches:
                    await self._send_lines(batches, response)
            except ConnectionError:
                pass  # the tab was closed
            except TimeoutError:  # the browser has stopped reading
                if request.transport is not None:
                    request.transport.abort()
        return response

    async def _send_lines(self, batches: Iterator[list[str]], response: web.StreamResponse) -> None:
        catching_up = False
        for lines in batches:
            if lines or catching_up:
                catching_up = len(lines) >= BATCH_EVENTS  # a full batch means that more history is waiting
                kind = "event: past\n" if catching_up else ""
                text = "".join(f"data: {line}\n" for line in lines) or "data:\n"
                async with asyncio.timeout(IDLE_TIMEOUT_S):
                    await response.write(f"{kind}{text}\n".encode())
            await asyncio.sleep(0 if catching_up else WINDOW_S)
            if self._stopped.done():
                return

    async def _describe_cluster(self, request: web.Request) -> web.Response:
        return _json_response(200, simulated=self._is_simulated, denied=self._viewing_error(request) is not None)

    async def _send_recorded(self, past: TimeTravel, request: web.Request) -> web.Response:
        self._check_viewer(request)
        lines = await self._calls.result(in_thread, _join_lines, past.recorded())
        return web.Response(body=lines.encode(errors="backslashreplace"), content_type="application/x-ndjson")

    async def _send_parts(self, request: web.Request) -> web.Response:
        """Send the overview of a long trace, or the part that contains the event number `around`."""
        if self._parts is None:
            return _json_response(200, parts=[])
        around = request.query.get("around", "")
        if not around:
            return _json_response(200, **self._parts.overview)
        if not (around.isascii() and around.isdigit() and len(around) < 16):
            raise web.HTTPBadRequest(text="'around' must be an event number\n")
        try:
            part = await self._calls.result(in_thread, self._parts.read, int(around))
        except (OSError, zlib.error) as error:
            raise web.HTTPInternalServerError(text=f"can't read the trace: {error}\n") from None
        return web.Response(body=part, content_type=TRACE_TYPE)

    async def _send_tour_run(self, request: web.Request) -> web.Response:
        try:
            trace = await self._calls.result(in_thread, self._tour, request.match_info["name"])
        except OSError as error:
            raise web.HTTPInternalServerError(text=f"{error}\n") from None
        if trace is None:
            raise web.HTTPNotFound
        return web.Response(body=trace, content_type=TRACE_TYPE)

    async def _send_verdict(self, request: web.Request) -> web.Response:
        """Like a server's status page, which also shows the verdict, this doesn't require the token."""
        verdict = self._verdict()
        return _json_response(
            200, verdict=self._public(verdict) if verdict and self._access_error(request) else verdict
        )

    async def _list_actions(self, action: Action, request: web.Request) -> web.Response:
        if reason := self._access_error(request):
            return _json_response(403, error=reason)
        return await self._respond(action, {})

    async def _handle_action(self, action: Action, max_bytes: int, request: web.Request) -> web.Response:
        if reason := self._access_error(request):
            return _json_response(403, error=reason)
        if request.content_type != "application/json":
            return _json_response(415, error="Content-Type must be application/json")
        if request.content_length is None or request.content_length > max_bytes:
            return _json_response(413, error=f"Content-Length is required and must be at most {max_bytes} bytes")
        try:
            step = load_json(await request.read())
        except ValueError:
            step = None
        if not isinstance(step, dict):
            return _json_response(400, error='the request body must be a JSON object, such as {"crash": "leader"}')
        return await self._respond(action, step)

    async def _respond(self, action: Action, body: dict[str, Any]) -> web.Response:
        try:
            result: ActionResult = await self._calls.result(action, body)
        except Refused as error:
            return _json_response(200, error=str(error))  # browsers log any other status as an error
        return _json_response(200, **result) if isinstance(result, dict) else _stream(result)

    def _check_viewer(self, request: web.Request) -> None:
        if reason := self._viewing_error(request):
            raise web.HTTPForbidden(text=f"{reason}\n")

    def _viewing_error(self, request: web.Request) -> str | None:
        return self._access_error(request) if self._private_events else None

    def _access_error(self, request: web.Request) -> str | None:
        """Return an error message if the request didn't come from the web UI or lacks the token, otherwise None."""
        headers = request.headers
        if (
            foreign_header(headers.get("Host", ""), headers.get("Origin", ""), self._port)
            or headers.get("Sec-Fetch-Site", "same-origin") != "same-origin"
        ):
            return "cross-origin requests aren't allowed"
        # An EventSource can't set headers.
        token = headers.get("Authorization", "").removeprefix("Bearer ") or request.query.get("token", "")
        if not hmac.compare_digest(token.encode(errors="replace"), self._token.encode()):
            return "invalid token; open the full URL that raftsim printed"
        return None


def _join_lines(trace: Iterator[list[str]]) -> str:
    return "".join(f"{line}\n" for lines in trace for line in lines)


async def _redirect(_: web.Request) -> web.Response:
    raise web.HTTPTemporaryRedirect(PAGE)


async def _send_document(document: str, _: web.Request) -> web.Response:
    # This is the only CSP directive that a document can't set for itself.
    headers = {"Content-Security-Policy": "frame-ancestors 'none'"}
    return web.Response(text=document, content_type="text/html", headers=headers)


async def _send_file(request: web.Request) -> web.Response:
    asset = served_files().get(request.match_info["file"])
    if asset is None:
        raise web.HTTPNotFound
    headers = {"ETag": asset.etag, "Content-Type": asset.content_type}
    if request.headers.get("If-None-Match") == asset.etag:
        return web.Response(status=304, headers=headers)
    return web.Response(body=asset.body, headers=headers)


async def _send_trace(path: Path, _: web.Request) -> web.Response:
    """Send a trace file.

    A compressed trace is sent as is, so the browser can decompress it in a separate process while the UI parses it.
    """
    try:
        trace = path.open("rb")
        response = _stream(trace)
        if trace.peek(len(GZIP)).startswith(GZIP):
            response.headers["Content-Encoding"] = "gzip"
    except OSError as error:
        raise web.HTTPInternalServerError(text=f"{path.name}: {error.strerror}\n") from None
    return response


def _stream(trace: IO[bytes]) -> web.Response:
    return web.Response(body=BufferedReaderPayload(trace, filename=None), content_type=TRACE_TYPE)


def _json_response(status: int, **values: Any) -> web.Response:
    return web.Response(status=status, body=json.dumps(values).encode(), content_type="application/json")


async def _set_headers(_: web.Request, response: web.StreamResponse) -> None:
    for name, value in HEADERS.items():
        response.headers.setdefault(name, value)
    response.headers.pop("Server", None)
