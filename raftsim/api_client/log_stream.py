"""Decodes the stream of log frames that `/v1/agent/monitor` sends."""

import base64
import json
import time
from collections.abc import Iterable, Iterator
from typing import Any, Final

from raftsim.api_client.client import UNEXPECTED_RESPONSE, ApiError, record
from raftsim.base.input import LimitExceeded
from raftsim.base.input.nesting import check_json

MAX_FRAME_BYTES: Final = 1 << 20  # maximum size of one JSON object
# How long to wait for a complete frame. An idle server sends empty frames, at most once per second.
FRAME_TIMEOUT_S: Final = 30.0


def frames(pieces: Iterable[str]) -> Iterator[dict[str, Any]]:
    """Yield the JSON objects in `pieces`, which are concatenated without separators. Raises ApiError."""
    decoder = json.JSONDecoder()
    text = ""
    frame_start = time.monotonic()
    for piece in pieces:
        text += piece
        try:
            check_json(text.encode(errors="replace"))
        except LimitExceeded as error:
            raise ApiError(UNEXPECTED_RESPONSE) from error
        while text := text.lstrip():
            try:
                frame, end = decoder.raw_decode(text)
            except ValueError as error:
                if len(text) > MAX_FRAME_BYTES or not text.startswith("{"):
                    raise ApiError(UNEXPECTED_RESPONSE) from error
                break  # wait for the rest of the frame
            text = text[end:]
            yield record(frame)
            frame_start = time.monotonic()
        if time.monotonic() - frame_start > FRAME_TIMEOUT_S:
            raise ApiError(f"the server didn't send a complete log line within {FRAME_TIMEOUT_S:g} s")
    if text:
        raise ApiError(UNEXPECTED_RESPONSE)


def log_bytes(frame: dict[str, Any]) -> bytes:
    """Return the log lines in a frame, or b"" for a heartbeat. Raises ApiError."""
    try:
        return base64.b64decode(frame.get("Data") or "")
    except (ValueError, TypeError) as error:
        raise ApiError(UNEXPECTED_RESPONSE) from error
