"""Checks the first part of an endless response."""

import base64
import json
from collections.abc import Mapping
from typing import Any

from tests.http.cases.match import Mismatch, check, expect


def check_stream(read: bytes, wanted: Mapping[str, Any]) -> None:
    """`wanted`: `s`, the seconds of reading; `has`, a text; `only`, the one allowed line; `line`, a part of the JSON of
    one line; `frames`, a text in the log that consecutive JSON frames carry. Raises Mismatch."""
    text = read.decode()
    lines = [line for line in text.split("\n") if line]
    if "has" in wanted:
        expect(wanted["has"] in text, "the stream", text[-500:], wanted["has"])
    if "only" in wanted:
        expect(set(lines) == {wanted["only"]}, "the stream", text[-500:], wanted["only"])
    if "line" in wanted:
        expect(any(_is_part(line, wanted["line"]) for line in lines), "the stream", text[-500:], wanted["line"])
    if "frames" in wanted:
        log = b"".join(_log(frame) for frame in _frames(text))
        expect(wanted["frames"].encode() in log, "the log", log[-500:], wanted["frames"])


def _is_part(line: str, wanted: Any) -> bool:
    try:
        check(json.loads(line), wanted, part=True)
    except ValueError, Mismatch:
        return False
    return True


def _frames(text: str) -> list[Any]:
    """The last frame may be incomplete."""
    decoder, place, frames = json.JSONDecoder(), 0, []
    while place < len(text):
        try:
            frame, place = decoder.raw_decode(text, place)
        except json.JSONDecodeError:
            break
        frames.append(frame)
    expect(frames, "the stream", text[:300], "frames of JSON")
    return frames


def _log(frame: Any) -> bytes:
    if frame == {}:
        return b""  # a heartbeat
    expect(
        isinstance(frame, dict) and frame.keys() == {"Data", "File", "FileEvent"},
        "a frame",
        frame,
        "Data, FileEvent and File",
    )
    expect(frame["File"] == frame["FileEvent"] == "log", "FileEvent", frame["FileEvent"], "log")
    return base64.b64decode(frame["Data"], validate=True)
