"""Handle /v1/raftsim/events, which streams this server's trace records as server-sent events.

The first event, `begin`, contains a trace header and the server's current state. Every later event is a single record,
whose sequence number is the event ID.

A client that reconnects promptly with its last event ID doesn't miss any records. If it reconnects too late or reads
too slowly, it gets a new `begin` event.
"""

import asyncio
from collections.abc import AsyncGenerator
from typing import Final

from raftsim import __version__
from raftsim.http.endpoints.stream_common import Heartbeat, PermissionWatcher
from raftsim.http.request_response import HttpRequest, Streamed
from raftsim.http.server_interface import ServerInfo
from raftsim.server.change_events import Gap
from raftsim.trace.event_json import compact
from raftsim.trace.file import Header
from raftsim.trace.server_event_buffer import EventsMissed

TRACE_HEARTBEAT_S: Final = 15.0
TRACE_HEARTBEAT: Final = b":\n\n"
TRACE_WINDOW_S: Final = 0.05  # batching window for records
BATCH_RECORDS: Final = 500


def trace_stream(request: HttpRequest, info: ServerInfo) -> Streamed:
    last_event_id = request.headers.get("last-event-id", "")
    headers = {"Content-Type": "text/event-stream", "Cache-Control": "no-cache"}
    last_seq = (
        int(last_event_id) if last_event_id.isascii() and last_event_id.isdigit() and len(last_event_id) < 16 else -1
    )
    return Streamed(_events(request, info, last_seq), headers=headers, endless=True)


async def _events(request: HttpRequest, info: ServerInfo, last_seq: int) -> AsyncGenerator[bytes]:
    """Yield the records after sequence number `last_seq`, until the token's permissions change."""
    wakeup = asyncio.Event()
    buffer = info.tape
    buffer.follow(wakeup.set, heartbeats=request.query.first("heartbeats") != "false")
    permissions = PermissionWatcher(info, request.access, wakeup.set)
    heartbeat = Heartbeat(TRACE_HEARTBEAT_S)
    try:
        while not permissions.changed():
            wakeup.clear()
            try:
                records = buffer.since(last_seq)[:BATCH_RECORDS]
            except EventsMissed:
                last_seq = buffer.last
                yield f"event: begin\nid: {last_seq}\ndata: {_begin(info)}\n\n".encode()
                continue
            if records:
                last_seq = records[-1][0]
                yield "".join(f"id: {seq}\ndata: {line}\n\n" for seq, line in records).encode()
                await asyncio.sleep(TRACE_WINDOW_S)
            elif heartbeat.due():
                yield TRACE_HEARTBEAT
            else:
                await heartbeat.wait(wakeup)
    except Gap:
        return
    finally:
        permissions.close()
        buffer.leave(wakeup.set)


def _begin(info: ServerInfo) -> str:
    """Return a trace header whose `events` describe the server's current state."""
    header = Header(file="", scenario="", seed=0, servers={info.name: info.node.id}, version=__version__)
    state = [info.tape.now(kind, subject) for kind, subject in info.node.state_as_events()]
    return compact({**header.plain(), "events": state})
