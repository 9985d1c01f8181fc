"""Decode state machine commands and describe them as text.

Most commands are a MessagePack array of a verb and its arguments. The description lists every argument except
timestamps and None, regardless of which state machine the command is for. A printable ASCII command is shown as is. A
session command is described by the command that it wraps.

Internal commands, such as ACL changes, start with a marker byte and a name. Only the name is shown, because these
commands can contain secrets.
"""

import re
from functools import lru_cache
from typing import Any, Final

import msgpack

from raftsim.trace.event_json import compact

# Maximum size of a command to decode. Longer commands are described only by their size.
_MAX_DECODED_BYTES: Final = 10_000
_MAX_CHARS: Final = 100  # longer descriptions are truncated
_MIN_TIMESTAMP: Final = 10**6  # Threshold at which an integer is assumed to be a time in nanoseconds.
_INTERNAL_COMMAND: Final = re.compile(rb"\xc1([a-z]+)")
_TEXT: Final = re.compile(rb"[ -~]+")
_SESSION: Final = b"\xc1"  # followed by MessagePack
# The start of a session registration as a client sends it, (0, time), and as the leader logs it, (3, time, history).
_REGISTER: Final = _SESSION + b"\x92\x00"
_BOUND_REGISTER: Final = _SESSION + b"\x93\x03"


@lru_cache(maxsize=64)  # Cached, because every server writes and applies the same command.
def command(data: str) -> str:
    """Describe a command, given in hexadecimal as in a trace. Any bytes are accepted."""
    size = len(data) // 2
    try:
        text = _describe(bytes.fromhex(data)) if size <= _MAX_DECODED_BYTES else ""
    except ValueError, msgpack.UnpackException:
        text = ""
    if len(text) > _MAX_CHARS:
        return f"{text[:_MAX_CHARS]}…"
    return text or f"a {size}-byte command"


def unwrap_command(data: bytes) -> bytes | None:
    """Return the command as the state machine receives it, without its session wrapper.

    Returns None if the command isn't for the state machine. Exceptions from msgpack propagate.
    """
    if _INTERNAL_COMMAND.match(data):
        return None
    if not data.startswith(_SESSION):
        return data
    match msgpack.unpackb(data[len(_SESSION) :]):
        case [_, _, _, bytes(inner_data)]:
            return inner_data
    return None


def as_sent(data: bytes) -> bytes:
    """Return a logged command as its client sent it. The leader changes only session registrations."""
    if not data.startswith(_BOUND_REGISTER):
        return data
    try:
        time_ns: bytes = msgpack.packb(msgpack.unpackb(data[len(_SESSION) :])[1])
    except ValueError, msgpack.UnpackException:
        return data
    return _REGISTER + time_ns


def _describe(data: bytes) -> str:
    """Describe a command, or return "" if its format isn't recognized. Exceptions from msgpack propagate."""
    if internal := _INTERNAL_COMMAND.match(data):
        return f"an internal command ({internal[1].decode()})"
    inner_data = unwrap_command(data)
    if inner_data is None:
        return "a session command"
    if _TEXT.fullmatch(inner_data):
        return inner_data.decode()
    match msgpack.unpackb(inner_data):
        case [str(), *_] as parts:
            return " ".join(part if isinstance(part, str) else compact(part) for part in parts if _is_displayed(part))
    return ""


def _is_displayed(part: Any) -> bool:
    if isinstance(part, int):
        return abs(part) < _MIN_TIMESTAMP
    items = [*part, *part.values()] if isinstance(part, dict) else part
    return isinstance(items, str | list) and all(isinstance(item, str) for item in items)
