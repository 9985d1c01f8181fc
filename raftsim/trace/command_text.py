"""Decodes state machine commands and describes them in words.

Most commands are MessagePack: a verb and its arguments. The text has all arguments except times and None, whatever
machine the command is for. A command of printable ASCII is the text itself. Of a session's command it has the inner
command. Commands for the state around a machine, for example access control, begin with a special byte and a name.
The text has only the name, because they can hold secrets.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Any, Final

import msgpack

from raftsim.trace.event_json import compact

_READ: Final = 10_000  # bytes; of longer commands only the length is printed
_LONG: Final = 100  # characters
_TIMES: Final = 10**6  # integers from here on are taken for nanoseconds
_AROUND: Final = re.compile(rb"\xc1([a-z]+)")
_TEXT: Final = re.compile(rb"[ -~]+")
_SESSION: Final = b"\xc1"  # followed by MessagePack


@lru_cache(maxsize=64)  # every server writes and applies the same command
def command(data: str) -> str:
    """Describes a command, which a trace has in hexadecimal. Accepts any bytes."""
    size = len(data) // 2
    try:
        words = _words(bytes.fromhex(data)) if size <= _READ else ""
    except (ValueError, msgpack.UnpackException):
        words = ""
    if len(words) > _LONG:
        return f"{words[:_LONG]}…"
    return words or f"a command of {size} bytes"


def inner(data: bytes) -> bytes | None:
    """The command without its session, as the machine gets it; None for a command that is not for the machine.

    Raises msgpack's exceptions.
    """
    if _AROUND.match(data):
        return None
    if not data.startswith(_SESSION):
        return data
    match msgpack.unpackb(data[len(_SESSION) :]):
        case [_, _, _, bytes(inner_data)]:
            return inner_data
    return None


def _words(data: bytes) -> str:
    """An empty text if the data is not such a command. Raises msgpack's exceptions."""
    if around := _AROUND.match(data):
        return f"a command about {around[1].decode()}"
    inner_data = inner(data)
    if inner_data is None:
        return "a command about sessions"
    if _TEXT.fullmatch(inner_data):
        return inner_data.decode()
    match msgpack.unpackb(inner_data):
        case [str(), *_] as parts:
            return " ".join(part if isinstance(part, str) else compact(part) for part in parts if _tells(part))
    return ""


def _tells(part: Any) -> bool:
    if isinstance(part, int):
        return abs(part) < _TIMES
    inner = [*part, *part.values()] if isinstance(part, dict) else part
    return isinstance(inner, str | list) and all(isinstance(item, str) for item in inner)
