"""During an upgrade, servers of the previous release and of this one read each other's messages."""

import json

import pytest

from raftsim.network.wire.frames import HEADER_BYTES
from raftsim.network.wire.message_codec import decode, encode
from raftsim.network.wire.packing import unpack
from raftsim.server.membership_planner import PlannedChange
from raftsim.trace.event_json import plain, recorded_name
from tests.compatibility.stored import LATEST

STORED = [
    pytest.param(found["message"], bytes.fromhex(found["frame"])[HEADER_BYTES:], id=str(number))
    for number, found in enumerate(map(json.loads, (LATEST / "messages.jsonl").read_text().splitlines()))
    # 0.6.0 only answers without an incarnation if the candidate runs 0.5.0 or earlier.
    if not (found["message"] == "VoteReply" and found["frame"].endswith("c0"))
]


def starts_with(new: object, old: object) -> bool:
    """Whether `new` has the fields of `old`, and perhaps more at the end of a tuple."""
    if isinstance(new, tuple) and isinstance(old, tuple):
        return len(new) >= len(old) and all(map(starts_with, new, old, strict=False))
    return new == old


@pytest.mark.parametrize(("name", "payload"), STORED)
def test_stored_message_round_trip(name: str, payload: bytes) -> None:
    """A new field must come last, and needs a default in its `Form` (`later`) because older servers don't send it."""
    message = decode(payload)
    assert recorded_name(type(message)) == name.split(maxsplit=1)[0]
    reencoded = encode(message)[HEADER_BYTES:]
    stored = unpack(payload)
    if name == "Relay Join":  # 0.6.0 adds a flag about servers with 0.4.0, and has a default for it.
        stored = (*stored[:-1], stored[-1][:5])
    assert starts_with(unpack(reencoded), stored), name


def test_autopilot_change_keeps_its_recorded_type() -> None:
    """The stored traces don't include this event, so nothing else would notice if its class were renamed."""
    change = PlannedChange(id="n4", op="voter", reason="", held_back="")
    assert plain(change) == {"type": "Wish", "id": "n4", "op": "voter", "reason": "", "held_back": ""}
