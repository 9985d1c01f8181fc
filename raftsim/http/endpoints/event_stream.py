"""Handle /v1/event/stream, which streams changes to this server's state machine as one JSON line per log entry.

A client sees changes to a variable only if its token is allowed to list that variable.
"""

import asyncio
from collections.abc import AsyncGenerator, Mapping
from functools import lru_cache
from typing import Any, Final

from raftsim.http.endpoints.acl_json import policy_stub, render_role, render_token
from raftsim.http.endpoints.stream_common import Heartbeat, PermissionWatcher
from raftsim.http.endpoints.variable_json import encode_variables
from raftsim.http.errors import HttpError
from raftsim.http.go_values import MAX_UINT64, parse_int, quote
from raftsim.http.params import check_region, namespace
from raftsim.http.request_response import JSON, Computation, HttpRequest, Streamed
from raftsim.http.server_interface import ServerInfo
from raftsim.machine.acl_machine import POLICIES, ROLES, TOKENS
from raftsim.machine.acl_permissions import Access
from raftsim.machine.acl_policy import LIST
from raftsim.machine.base import Change, Slices
from raftsim.machine.variables import TOPIC as VARIABLES
from raftsim.server.change_events import ANY, BATCHES_PER_READ, Batch, EventFilter, Gap

HEARTBEAT_S: Final = 30.0
HEARTBEAT: Final = b"{}\n"
GAP: Final = "Gap"  # the topic that reports dropped events, to every subscriber


def event_stream(request: HttpRequest, info: ServerInfo) -> Streamed:
    """Start an event stream.

    The stream ends if the client is too slow, if it has missed changes, or if its token's permissions change. The
    client must then reconnect. If the server no longer has the changes from `index` on, the first event says so.
    """
    index = _index(request.query.first("index") or "0")
    subscription = EventFilter(_topics(request.query.get("topic", [])), namespace(request.query))
    check_region(request.query, info)
    headers = {"Content-Type": JSON, "Cache-Control": "no-cache"}
    return Streamed(_event_lines(request, info, subscription, index), headers=headers, endless=True)


def _index(text: str) -> int:
    """Parse a signed integer like Go's Atoi. Negative values wrap around, as in Go's conversion to uint64."""
    index = parse_int(text, bits=64)
    if isinstance(index, str):
        raise HttpError(400, f"Unable to parse index: strconv.Atoi: parsing {quote(text)}: {index}")
    return index & MAX_UINT64


def _topics(specs: list[str]) -> dict[str, frozenset[str]]:
    """Parse `Topic` or `Topic:key` strings into a set of keys for each topic. An empty list selects everything."""
    topics: dict[str, set[str]] = {}
    for spec in specs or [ANY]:
        topic, *keys = spec.split(":")
        if len(keys) > 1:
            raise HttpError(
                400, f"Invalid topic query: error parsing topics: Invalid key value pair for topic, topic: {spec}"
            )
        topics.setdefault(topic, set()).update(keys or [ANY])
    return {topic: frozenset(keys) for topic, keys in topics.items()}


async def _event_lines(
    request: HttpRequest, info: ServerInfo, subscription: EventFilter, index: int
) -> AsyncGenerator[bytes | Computation]:
    access = request.access  # already set, because the stream starts after authorization
    wakeup = asyncio.Event()
    follower = info.events.follow(subscription, index, wakeup.set)
    permissions = PermissionWatcher(info, access, wakeup.set)
    heartbeat = Heartbeat(HEARTBEAT_S)
    try:
        dropped = max(info.events.dropped_index, info.node.opaque_index)
        # Take these before anything is sent. The oldest batch is dropped by the next write, which would end the stream.
        first_batches = follower.take()
        yield HEARTBEAT
        if 0 < index <= dropped:
            gap = Change(dropped, GAP, "EventsDropped", "", "", {"FromIndex": index, "ToIndex": dropped})
            yield _line(Batch(dropped, [gap]), locks=False)
        while True:
            wakeup.clear()
            if permissions.changed():
                return
            batches, first_batches = first_batches or follower.take(), []
            if batches:
                yield Computation(_lines(batches, access))
            if heartbeat.due():
                yield HEARTBEAT
            elif not batches:
                await heartbeat.wait(wakeup, permissions.until_expiry_s())
    except Gap:
        return
    finally:
        follower.leave()
        permissions.close()


def _lines(batches: list[Batch], access: Access) -> Slices[bytes]:
    lines = []
    for batch in batches:
        if visible := (yield from _visible(batch, access)):
            lines.append(_line(visible, locks=access.management))
        yield
    return b"".join(lines)


def _visible(batch: Batch, access: Access) -> Slices[Batch | None]:
    """Return the batch without the variables that the token can't list, or None if nothing is left."""
    if access.management:
        return batch
    changes = []
    for change in batch.changes:
        if change.topic != VARIABLES or (yield from access.variable(change.namespace, change.key, LIST)):
            changes.append(change)
        yield
    if len(changes) == len(batch.changes):
        return batch
    return Batch(batch.index, changes) if changes else None


@lru_cache(maxsize=2 * BATCHES_PER_READ)  # subscribers are all at roughly the same position in the stream
def _line(batch: Batch, *, locks: bool) -> bytes:
    """Encode a batch as a JSON line.

    Variable locks are included only if `locks` is true. Lock IDs are secret, because any client that knows the ID can
    act as the lock holder.
    """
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
        return {TOKENS: render_token(change.payload[TOKENS], {})}
    if change.topic == POLICIES:
        policy = change.payload[POLICIES]
        return {POLICIES: policy_stub(policy) | {"Rules": policy["text"], "RulesJSON": None}}
    if change.topic == ROLES:
        return {ROLES: render_role(change.payload[ROLES])}
    return change.payload if locks else _without_lock(change.payload)


def _without_lock(payload: Mapping[str, Any]) -> dict[str, Any]:
    metadata = payload.get("Metadata")
    if not isinstance(metadata, dict):
        return dict(payload)
    return {**payload, "Metadata": {key: value for key, value in metadata.items() if key != "Lock"}}
