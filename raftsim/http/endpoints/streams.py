"""Endless streams: changes of the state, trace records, and the log."""

from __future__ import annotations

import asyncio
import base64
import logging
from collections.abc import AsyncGenerator, Callable, Mapping
from contextlib import aclosing, closing, suppress
from functools import lru_cache
from typing import Any, Final

from raftsim import __version__
from raftsim.http import request_response
from raftsim.http.endpoints.acl_common import shown_role, whole, whole_policy
from raftsim.http.endpoints.variables import encode_variables
from raftsim.http.go_json import encode
from raftsim.http.params import check_region, namespace
from raftsim.http.query import MAX_UINT64, Query, parse_bool, parse_int, quote
from raftsim.http.request_response import JSON, HttpError, HttpRequest, HttpResponse, ResponseHead, Streamed, failure
from raftsim.http.server_interface import ServerInfo
from raftsim.machine.acl_commands import role_ids
from raftsim.machine.acl_machine import POLICIES, ROLES, TOKENS
from raftsim.machine.acl_policy import LIST, Access
from raftsim.machine.base import Change
from raftsim.machine.variables import TOPIC as VARIABLES
from raftsim.network.remote_log import LEVELS, WINDOW_S, LogTap
from raftsim.raft.errors import ProtocolViolation
from raftsim.server.change_events import ANY, AT_ONCE, Batch, Gap, Wanted
from raftsim.server.known_servers import LEFT
from raftsim.server.requests import REFUSED, UNREACHABLE, Outcome
from raftsim.trace.event_json import compact
from raftsim.trace.file import Header
from raftsim.trace.server_event_buffer import Missed

# Helpers of the endless streams: regular heartbeats, and their end when the rights of the token change.


class Heartbeat:
    """Tells when to send the next heartbeat: one every `every_s` seconds, whatever else the stream sends."""

    def __init__(self, every_s: float) -> None:
        self._every_s = every_s
        self._clock = asyncio.get_running_loop().time
        self._next_s = self._clock() + every_s

    def due(self) -> bool:
        """Whether to send one now."""
        now_s = self._clock()
        if now_s < self._next_s:
            return False
        self._next_s = now_s + self._every_s
        return True

    async def wait(self, news: asyncio.Event) -> None:
        """Wait for `news`, but only until the next heartbeat."""
        with suppress(TimeoutError):
            async with asyncio.timeout_at(self._next_s):
                await news.wait()


class Rights:
    """Follows the changes of tokens and policies that may change the rights of `access`, and its expiry.

    A policy that the token names and that does not exist yet may change them, too.
    """

    def __init__(self, facts: ServerInfo, access: Access, wake: Callable[[], None]) -> None:
        policies = frozenset([*access.policies, *access.missing])
        topics = {TOKENS: frozenset([access.accessor]), POLICIES: policies, ROLES: frozenset(role_ids(policies))}
        wanted = Wanted(topics, ANY)
        self._follower = facts.events.follow(wanted, access.as_of + 1, wake)
        self._access = access
        self._wall_ns = facts.wall_ns

    def changed(self) -> bool:
        """Whether the client must send a new request. Raises `Gap`."""
        changed = any(batch.index > self._access.as_of for batch in self._follower.take())
        return changed or 0 < self._access.expires_ns <= self._wall_ns()

    def close(self) -> None:
        """Stop following."""
        self._follower.leave()


# /v1/raftsim/events: streams the trace records of this server as server-sent events.
#
# The first event, `begin`, has the header of a trace and the present state of the server. Each later event is one
# record, with the record's number as its id. A client that reconnects in time with its last id misses no record.
# Otherwise it gets a new `begin`, and so does a client that is too slow.

TRACE_HEARTBEAT_S: Final = 15.0
TRACE_HEARTBEAT: Final = b":\n\n"
TRACE_WINDOW_S: Final = 0.05  # records of this time are sent together
RECORDS_AT_ONCE: Final = 500  # records


def trace_stream(request: HttpRequest, facts: ServerInfo) -> Streamed:
    last = request.headers.get("last-event-id", "")
    headers = {"Content-Type": "text/event-stream", "Cache-Control": "no-cache"}
    begin = int(last) if last.isascii() and last.isdigit() and len(last) < 16 else -1
    return Streamed(_events(request, facts, begin), headers=headers, endless=True)


async def _events(request: HttpRequest, facts: ServerInfo, last: int) -> AsyncGenerator[bytes, None]:
    """The records after number `last`. The stream ends when the rights of the token have changed."""
    news = asyncio.Event()
    tape = facts.tape
    tape.follow(news.set, heartbeats=request.query.first("heartbeats") != "false")
    rights = Rights(facts, request.access, news.set)
    heartbeat = Heartbeat(TRACE_HEARTBEAT_S)
    try:
        while not rights.changed():
            news.clear()
            try:
                records = tape.since(last)[:RECORDS_AT_ONCE]
            except Missed:
                last = tape.last
                yield f"event: begin\nid: {last}\ndata: {_begin(facts)}\n\n".encode()
                continue
            if records:
                last = records[-1][0]
                yield "".join(f"id: {seq}\ndata: {line}\n\n" for seq, line in records).encode()
                await asyncio.sleep(TRACE_WINDOW_S)
            elif heartbeat.due():
                yield TRACE_HEARTBEAT
            else:
                await heartbeat.wait(news)
    except Gap:
        return
    finally:
        rights.close()
        tape.leave(news.set)


def _begin(facts: ServerInfo) -> str:
    """The header of a trace, with the present state of the server as `events`."""
    header = Header(file="", scenario="", seed=0, servers={facts.name: facts.node.id}, version=__version__)
    state = [facts.tape.now(kind, subject) for kind, subject in facts.node.state_as_events()]
    return compact({**header.plain(), "events": state})


# /v1/event/stream: streams the changes of this server's state machine, one JSON line for each log entry.
#
# A client sees the changes of a variable only if its token may list it.

HEARTBEAT_S: Final = 30.0
HEARTBEAT: Final = b"{}\n"


def event_stream(request: HttpRequest, facts: ServerInfo) -> Streamed:
    """The stream ends if the client is too slow or has missed changes, and if the rights of its token have changed.

    The client must then send a new request.
    """
    index = _index(request.query.first("index") or "0")
    wanted = Wanted(_topics(request.query.get("topic", [])), namespace(request.query))
    check_region(request.query, facts)
    headers = {"Content-Type": JSON, "Cache-Control": "no-cache"}
    return Streamed(_event_lines(request, facts, wanted, index), headers=headers, endless=True)


def _index(text: str) -> int:
    """Parses a signed number, as Go's Atoi does. A negative one becomes a uint64, as by Go's conversion."""
    index = parse_int(text, bits=64)
    if isinstance(index, str):
        raise HttpError(400, f"Unable to parse index: strconv.Atoi: parsing {quote(text)}: {index}")
    return index & MAX_UINT64


def _topics(texts: list[str]) -> dict[str, frozenset[str]]:
    """Keys by topic, from texts `Topic` or `Topic:key`. No texts: all keys of all topics."""
    topics: dict[str, frozenset[str]] = {}
    for text in texts or [ANY]:
        topic, *keys = text.split(":")
        if len(keys) > 1:
            raise HttpError(
                400, f"Invalid topic query: error parsing topics: Invalid key value pair for topic, topic: {text}"
            )
        topics[topic] = topics.get(topic, frozenset()) | frozenset(keys or [ANY])
    return topics


async def _event_lines(
    request: HttpRequest, facts: ServerInfo, wanted: Wanted, index: int
) -> AsyncGenerator[bytes, None]:
    access = request.access  # set by now: the stream begins after the authorization
    news = asyncio.Event()
    follower = facts.events.follow(wanted, index, news.set)
    rights = Rights(facts, access, news.set)
    heartbeat = Heartbeat(HEARTBEAT_S)
    try:
        yield HEARTBEAT
        while True:
            news.clear()
            if rights.changed():
                return
            batches = follower.take()
            lines = [_line(seen, locks=access.management) for batch in batches if (seen := _visible(batch, access))]
            if heartbeat.due():
                lines.append(HEARTBEAT)
            if lines:
                yield b"".join(lines)
            elif batches:
                await asyncio.sleep(0)  # other tasks get their turn
            else:
                await heartbeat.wait(news)
    except Gap:
        return
    finally:
        follower.leave()


def _visible(batch: Batch, access: Access) -> Batch | None:
    """The batch without the variables that the token may not list; None if nothing is left."""
    if access.management:
        return batch
    changes = [
        change
        for change in batch.changes
        if change.topic != VARIABLES or access.variable(change.namespace, change.key, LIST)
    ]
    if len(changes) == len(batch.changes):
        return batch
    return Batch(batch.index, changes) if changes else None


@lru_cache(maxsize=2 * AT_ONCE)  # all followers are at about the same position
def _line(batch: Batch, *, locks: bool) -> bytes:
    """`locks`: with the locks of variables. Their ids are secrets: a client with the id holds the lock."""
    events = [_event(change, locks=locks) for change in batch.changes]
    return encode_variables({"Events": events, "Index": batch.index}) + b"\n"


def _event(change: Change, *, locks: bool) -> dict[str, Any]:
    return {
        "FilterKeys": list(change.filter_keys) or None,
        "Index": change.index,
        "Key": change.key,
        "Namespace": change.namespace,
        "Payload": _payload(change, locks=locks),
        "Topic": change.topic,
        "Type": change.type,
    }


def _payload(change: Change, *, locks: bool) -> Mapping[str, Any]:
    if change.topic == TOKENS:
        return {TOKENS: whole(change.payload[TOKENS], {})}
    if change.topic == POLICIES:
        return {POLICIES: whole_policy(change.payload[POLICIES]) | {"RulesJSON": None}}
    if change.topic == ROLES:
        return {ROLES: shown_role(change.payload[ROLES])}
    return change.payload if locks else _without_lock(change.payload)


def _without_lock(payload: Mapping[str, Any]) -> dict[str, Any]:
    metadata = payload.get("Metadata")
    if not isinstance(metadata, dict):
        return dict(payload)
    return {**payload, "Metadata": {key: value for key, value in metadata.items() if key != "Lock"}}


# /v1/agent/monitor: streams the log of this server, or of another one, until the rights of the token change.

LOGGER: Final = logging.getLogger("raftsim.http")
FRAME_BYTES: Final = 1024  # of lines
_HEARTBEAT: Final = b"{}"
_HEARTBEAT_WINDOWS: Final = 5  # one every second

Windows = AsyncGenerator[bytes, None]  # the lines of each WINDOW_S, perhaps none


def monitor(request: HttpRequest, facts: ServerInfo) -> Streamed | request_response.BackgroundResponse:
    """Accepts any method. Sends `plain` lines, or JSON objects with lines in base64, without separators."""
    query = request.query
    level = (query.first("log_level") or "INFO").upper()
    if level not in LEVELS:
        raise HttpError(400, f"Unknown log level: {query.first('log_level')}")
    as_json = _flag(query.first("log_json"), "log json")
    plain = _flag(query.first("plain"), "plain")
    location = _flag(query.first("log_include_location"), "log_include_location")
    other = _other_server(query, facts)
    laid_out = _lines if plain else _frames
    headers = {"Content-Type": "text/plain" if plain else JSON}
    if other:
        windows = _while_allowed(request, facts, facts.follow_log_of(other, level, as_json=as_json, location=location))
        return request_response.BackgroundResponse(
            lambda _: _relayed(other, windows, laid_out, headers), stale=True, endless=True
        )

    def follow() -> LogTap:
        tap = facts.follow_log(level, as_json=as_json, location=location)
        LOGGER.debug("the log is followed: address=%s level=%s", request.remote, level)
        return tap

    return Streamed(laid_out(_while_allowed(request, facts, _own(follow))), headers=headers, endless=True)


def _flag(text: str, name: str) -> bool:
    flag = parse_bool(text or "false")
    if flag is None:
        raise HttpError(400, f"Unknown option for {name}: strconv.ParseBool: parsing {quote(text)}: invalid syntax")
    return flag


def _other_server(query: Query, facts: ServerInfo) -> str:
    """The address of the server in the query, "" for this one. There are no client nodes."""
    node, server = query.first("node_id"), query.first("server_id")
    if node and server:
        raise HttpError(400, "Cannot target node and server simultaneously")
    if node:
        raise HttpError(400, f"Unknown node {node}")
    if not server:
        return ""
    status = facts.node.status()
    if server == "leader":
        if not status["leader"]:
            raise HttpError(500, "No cluster leader")
        server = status["leader"]
    known: dict[str, dict[str, Any]] = {
        name: member
        for member in facts.node.members()
        if member["status"] != LEFT
        for name in (member["name"], member["id"])
    }
    if server not in known:
        raise HttpError(400, f"unknown Nomad server {server}")
    address: str = known[server]["address"]
    return "" if known[server]["id"] == status["id"] else address


async def _while_allowed(request: HttpRequest, facts: ServerInfo, windows: Windows) -> Windows:
    with closing(Rights(facts, request.access, lambda: None)) as rights, suppress(Gap):
        async with aclosing(windows):
            async for text in windows:
                if rights.changed():
                    return
                yield text


async def _own(follow: Callable[[], LogTap]) -> Windows:
    with closing(follow()) as tap:
        while True:
            await asyncio.sleep(WINDOW_S)
            yield tap.take()


async def _relayed(
    address: str, windows: Windows, laid_out: Callable[[Windows], Windows], headers: dict[str, str]
) -> AsyncGenerator[HttpResponse | ResponseHead | bytes, None]:
    """The log of the server at `address`, or an error if it cannot be reached."""
    async with aclosing(laid_out(windows)) as pieces:
        try:
            await anext(windows)
        except OSError:
            yield failure(Outcome(REFUSED, reason=UNREACHABLE, detail=address))
            return
        except ProtocolViolation as error:
            raise HttpError(500, f"rpc error: {error}") from None
        yield ResponseHead(headers)
        try:
            async for piece in pieces:
                yield piece
        except (OSError, ProtocolViolation) as error:
            LOGGER.info("the log of %s ends: %s", address, error or "nothing comes any more")


async def _lines(windows: Windows) -> AsyncGenerator[bytes, None]:
    async with aclosing(windows):
        async for text in windows:
            if text:
                yield text


async def _frames(windows: Windows) -> AsyncGenerator[bytes, None]:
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
    # Nomad's key is FileEvent. Earlier releases had File, which stays the last one.
    return encode({"Data": base64.b64encode(text).decode(), "FileEvent": "log", "File": "log"}, sort_keys=False)
