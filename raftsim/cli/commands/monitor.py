"""`raftsim monitor`: follows the log of a server."""

from __future__ import annotations

import base64
import codecs
import json
import time
from collections.abc import Iterable, Iterator
from typing import Any, Final

from raftsim.api_client.client import ApiError, Client, record
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import command, option

MAX_FRAME_BYTES: Final = 1 << 20  # of one JSON object
# Until it is complete. A server without news sends an empty one every second or more rarely.
FRAME_TIMEOUT_S: Final = 30.0
_SERVER: Final = (
    'Show the log of this server, by its name or id, or of the "leader". Default: of the one that is asked.'
)


@command(
    "monitor",
    ("Follow the log of the server that NOMAD_ADDR names", "raftsim monitor"),
    ("See every request that it answers", "raftsim monitor -log-level=debug"),
    ("Follow the log of another server through it", "raftsim monitor -server-id=n2.global"),
    ("Only the messages, for a script", "raftsim monitor -json | jq -r '.[\"@message\"]'"),
)
@option("log-level", value="<level>", default="INFO", help="Show lines of this level and above.")
@option("log-include-location", help="Show the place in the code that wrote a line.")
@option("json", dest="as_json", help="Show every line as a JSON object.")
@option("server-id", value="<id>", default="", help=_SERVER)
@with_client("Error monitoring the log")
def monitor(client: Client, *, log_level: str, log_include_location: bool, as_json: bool, server_id: str) -> None:
    """Stream the log of a server, at any level, until the server stops, your token changes or you press Ctrl-C.

    The levels are trace, debug, info, warn and error. If the server logs faster than the command can print, it drops
    lines and prints their number.
    """
    query = {
        "log_level": log_level,
        "log_include_location": "true" if log_include_location else "",
        "log_json": "true" if as_json else "",
        "server_id": server_id,
    }
    decoder = codecs.getincrementaldecoder("utf-8")("replace")
    for frame in _frames(client.stream("/v1/agent/monitor", **query)):
        print(decoder.decode(_lines(frame)), end="", flush=True)


def _frames(pieces: Iterable[str]) -> Iterator[dict[str, Any]]:
    """The JSON objects in `pieces`, which follow each other without a separator. Raises ApiError."""
    decoder = json.JSONDecoder()
    text, began = "", time.monotonic()
    for piece in pieces:
        text += piece
        while text := text.lstrip():
            try:
                frame, end = decoder.raw_decode(text)
            except (json.JSONDecodeError, RecursionError) as error:
                if len(text) > MAX_FRAME_BYTES or not text.startswith("{"):
                    raise ApiError("the answer is not what Nomad's API says") from error
                break  # the rest is still to come
            text = text[end:]
            yield record(frame)
            began = time.monotonic()
        if time.monotonic() - began > FRAME_TIMEOUT_S:
            raise ApiError(f"the server sent no whole line of its log within {FRAME_TIMEOUT_S:g} s")
    if text:
        raise ApiError("the answer is not what Nomad's API says")


def _lines(frame: dict[str, Any]) -> bytes:
    """The log lines in a frame; a heartbeat has none. Raises ApiError."""
    try:
        return base64.b64decode(frame.get("Data") or "")
    except (ValueError, TypeError) as error:
        raise ApiError("the answer is not what Nomad's API says") from error
