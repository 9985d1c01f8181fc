"""Handle /v1/agent/monitor, which streams any server's log until the token's permissions change."""

import asyncio
import base64
import logging
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing, closing, suppress
from typing import Final

from raftsim.http import request_response
from raftsim.http.endpoints.stream_common import PermissionWatcher
from raftsim.http.errors import HttpError
from raftsim.http.go_json import encode
from raftsim.http.go_values import parse_bool, quote
from raftsim.http.outcome_errors import failure_response
from raftsim.http.query import Query
from raftsim.http.request_response import JSON, HttpRequest, HttpResponse, ResponseHead, Streamed
from raftsim.http.server_interface import ServerInfo
from raftsim.network.remote_log import LEVELS, WINDOW_S, LogTap
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.change_events import Gap
from raftsim.server.failure_detector import LEFT, KnownServer
from raftsim.server.requests import REFUSED, UNREACHABLE, Outcome

LOGGER: Final = logging.getLogger("raftsim.http")
FRAME_BYTES: Final = 1024  # maximum size of the log text in one frame
_HEARTBEAT: Final = b"{}"
_HEARTBEAT_WINDOWS: Final = 5  # one heartbeat per second

Windows = AsyncGenerator[bytes]  # yields the lines logged in each WINDOW_S interval, which may be empty


def monitor(request: HttpRequest, info: ServerInfo) -> Streamed | request_response.BackgroundResponse:
    """Stream a log. Any HTTP method is accepted.

    With `plain`, lines are sent as is. Otherwise, they're base64-encoded and sent in JSON objects with no separator
    between them.
    """
    query = request.query
    level = (query.first("log_level") or "INFO").upper()
    if level not in LEVELS:
        raise HttpError(400, f"Unknown log level: {query.first('log_level')}")
    as_json = _flag(query.first("log_json"), "log json")
    plain = _flag(query.first("plain"), "plain")
    location = _flag(query.first("log_include_location"), "log_include_location")
    remote_address = _other_server(query, info)
    encode_stream = _lines if plain else _frames
    headers = {"Content-Type": "text/plain" if plain else JSON}
    if remote_address:
        windows = _while_allowed(
            request, info, info.follow_log_of(remote_address, level, as_json=as_json, location=location)
        )
        return request_response.BackgroundResponse(
            lambda _: _relay(remote_address, windows, encode_stream, headers), stale=True, endless=True
        )

    def follow() -> LogTap:
        tap = info.follow_log(level, as_json=as_json, location=location)
        LOGGER.debug("streaming logs to a client: address=%s level=%s", request.remote, level)
        return tap

    return Streamed(encode_stream(_while_allowed(request, info, _local_windows(follow))), headers=headers, endless=True)


def _flag(text: str, name: str) -> bool:
    flag = parse_bool(text or "false")
    if flag is None:
        raise HttpError(400, f"Unknown option for {name}: strconv.ParseBool: parsing {quote(text)}: invalid syntax")
    return flag


def _other_server(query: Query, info: ServerInfo) -> str:
    """Return the address of the server that the query selects, or "" if it selects this server.

    Any `node_id` is an error, because raftsim has no client nodes.
    """
    node, server = query.first("node_id"), query.first("server_id")
    if node and server:
        raise HttpError(400, "Cannot target node and server simultaneously")
    if node:
        raise HttpError(400, f"Unknown node {node}")
    if not server:
        return ""
    status = info.node.status()
    if server == "leader":
        if not status["leader"]:
            raise HttpError(500, "No cluster leader")
        server = status["leader"]
    members: dict[str | None, KnownServer] = {}  # keyed by both name and ID
    for member in info.node.members():
        if member["status"] != LEFT:
            members[member["name"]] = member
            members[member["id"]] = member
    if server not in members:
        raise HttpError(400, f"unknown Nomad server {server}")
    return "" if members[server]["id"] == status["id"] else members[server]["address"]


async def _while_allowed(request: HttpRequest, info: ServerInfo, windows: Windows) -> Windows:
    with closing(PermissionWatcher(info, request.access, lambda: None)) as permissions, suppress(Gap):
        async with aclosing(windows):
            async for text in windows:
                if permissions.changed():
                    return
                yield text


async def _local_windows(follow: Callable[[], LogTap]) -> Windows:
    with closing(follow()) as tap:
        while True:
            await asyncio.sleep(WINDOW_S)
            yield tap.take()


async def _relay(
    address: str, windows: Windows, encode_stream: Callable[[Windows], Windows], headers: dict[str, str]
) -> AsyncGenerator[HttpResponse | ResponseHead | bytes]:
    """Relay the log of the server at `address`, or yield an error if that server is unreachable."""
    async with aclosing(encode_stream(windows)) as chunks:
        try:
            await anext(windows)
        except OSError:
            yield failure_response(Outcome(REFUSED, reason=UNREACHABLE, detail=address))
            return
        except ProtocolViolation as error:
            raise HttpError(500, f"rpc error: {error}") from None
        yield ResponseHead(headers)
        try:
            async for chunk in chunks:
                yield chunk
        except (OSError, ProtocolViolation) as error:
            LOGGER.info("log stream from %s ended: %s", address, str(error) or "timed out waiting for data")


async def _lines(windows: Windows) -> AsyncGenerator[bytes]:
    async with aclosing(windows):
        async for text in windows:
            if text:
                yield text


async def _frames(windows: Windows) -> AsyncGenerator[bytes]:
    count = 0
    async with aclosing(windows):
        async for text in windows:
            count += 1
            frames = [_frame(text[start : start + FRAME_BYTES]) for start in range(0, len(text), FRAME_BYTES)]
            if count % _HEARTBEAT_WINDOWS == 0:
                frames.append(_HEARTBEAT)
            if frames:
                yield b"".join(frames)


def _frame(text: bytes) -> bytes:
    # Nomad uses the key FileEvent. Earlier raftsim releases used File, so also send that as the last key.
    return encode({"Data": base64.b64encode(text).decode(), "FileEvent": "log", "File": "log"}, sort_keys=False)
