"""Expand `${name}` references in `operator` steps, and compare responses with the expected ones."""

import json
import re
from collections.abc import Callable
from typing import Any, Final

from raftsim.http.go_values import parse_duration
from raftsim.scenario.model.operator_calls import REFERENCE, TIME_REFERENCE, Reply
from raftsim.scenario.steps.run_context import RunContext
from raftsim.server.requests import OK

MAX_SHOWN: Final = 120
_ERROR_CHARS: Final = 600  # enough for any of the servers' own explanations
GZIP: Final = b"\x1f\x8b"  # the magic number at the start of a gzip file


def expand_references(text: str, context: RunContext, encode: Callable[[str], str] = str) -> str:
    """Expand the `${...}` references in `text`.

    `${n1}` or `${old}` becomes that server's Raft ID, and `${kept}` becomes the value that `keep` saved under that
    name. `${lost.1}` refers to the second of several servers. `${old.address}` becomes an address, and `${old.name}` a
    name.

    `encode` escapes a saved value so that it can't break out of its position in `text`.
    """

    def fill(reference: re.Match[str]) -> str:
        if reference[1] in context.kept:
            return encode(context.kept[reference[1]])
        group, _, number = reference[1].partition(".")
        servers = context.server_groups.bound.get(group, (group,))
        index = int(number or 0)
        name = servers[index] if index < len(servers) else servers[0]
        if name not in context.target.ids:
            return reference[0]  # user text that only looks like a reference
        if reference[2] == "address":
            return context.target.address(name)
        return name if reference[2] == "name" else context.target.ids[name]

    return REFERENCE.sub(fill, text)


def expand_times(target: str, context: RunContext) -> str:
    """Replace each reference such as `${now+10s}` with a Unix time in nanoseconds."""
    return TIME_REFERENCE.sub(lambda match: str(context.target.wall_ns() + (parse_duration(match[1]) or 0)), target)


def expand_body(expected: Any, context: RunContext) -> Any:
    """Expand the references in every string of an expected body."""
    if isinstance(expected, str):
        return expand_references(expected, context)
    if isinstance(expected, dict):
        return {key: expand_body(value, context) for key, value in expected.items()}
    return [expand_body(item, context) for item in expected] if isinstance(expected, list) else expected


def format_reply(reply: Reply | None) -> str:
    """Format the response on one line, as in `500 No cluster leader`."""
    if reply is None:
        return "no response"
    if reply.content.startswith(GZIP):
        return f"{reply.status} ({len(reply.content):,}-byte archive)"
    text = " ".join(reply.body.split())
    limit = MAX_SHOWN if reply.outcome == OK else _ERROR_CHARS
    short = text if len(text) <= limit else text[:limit] + "..."
    return f"{reply.status} {short}".rstrip() if reply.status else short


def mismatch(reply: Reply, status: int | None, body: Any) -> str:
    """Describe how a response differs from the expected one, or return "" if it matches.

    If `status` is None, any 2xx status is accepted.
    """
    is_expected = 200 <= reply.status < 300 if status is None else reply.status == status
    if not is_expected:
        return f"expected status {status or '2xx'}, got {format_reply(reply)}"
    if isinstance(body, str):
        return "" if body in reply.body else f"expected the body to contain {body!r}, got {format_reply(reply)}"
    if body is not None:
        try:
            document = json.loads(reply.body)
        except ValueError:
            return f"expected JSON, got {format_reply(reply)}"
        if not body_matches(document, body):
            return f"expected the body to contain {json.dumps(body)}, got {format_reply(reply)}"
    return ""


def value_at(reply: Reply, path: str) -> str:
    """Return the value at a path such as `Servers.0.ID` in a JSON response, as a string. Raises ValueError."""
    value = json.loads(reply.body)
    for key in path.split("."):
        if isinstance(value, dict) and key in value:
            value = value[key]
        elif isinstance(value, list) and key.isascii() and key.isdigit() and int(key[:9]) < len(value):
            value = value[int(key[:9])]
        else:
            raise ValueError(f"{path} not found")
    return value if isinstance(value, str) else json.dumps(value)


def body_matches(value: Any, expected: Any) -> bool:
    """Return whether `value` contains everything in `expected`.

    Every key of an expected mapping must match, and every item of an expected list must match some item in `value`.
    """
    if isinstance(expected, dict):
        return isinstance(value, dict) and all(
            key in value and body_matches(value[key], expected[key]) for key in expected
        )
    if isinstance(expected, list):
        return isinstance(value, list) and all(
            any(body_matches(item, expected_item) for item in value) for expected_item in expected
        )
    return bool(value == expected)
