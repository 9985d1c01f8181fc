"""Decodes the stream of log frames that `/v1/agent/monitor` sends."""

from __future__ import annotations

import base64
import json
import time
from collections.abc import Iterable, Iterator
from typing import Any, Final

from raftsim.api_client.client import ApiError, record

MAX_FRAME_BYTES: Final = 1 << 20  # of one JSON object
# Until it is complete. A server without news sends an empty one every second or more rarely.
FRAME_TIMEOUT_S: Final = 30.0


def frames(pieces: Iterable[str]) -> Iterator[dict[str, Any]]:
    """The JSON objects in `pieces`, which follow each other without a separator. Raises ApiError."""
    decoder = json.JSONDecoder()
    text = ""
    began = time.monotonic()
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


def log_bytes(frame: dict[str, Any]) -> bytes:
    """The log lines in a frame; a heartbeat has none. Raises ApiError."""
    try:
        return base64.b64decode(frame.get("Data") or "")
    except (ValueError, TypeError) as error:
        raise ApiError("the answer is not what Nomad's API says") from error
