"""Prints messages of every kind between servers, as this version sends them."""

import json
import sys
from collections import Counter

from hypothesis import HealthCheck, Phase, given, seed, settings

from raftsim.network.wire.message_codec import encode
from raftsim.server.peer_messages import PeerMessage
from raftsim.trace.event_json import recorded_name
from tests.network.wire.strategies import messages

EACH = 3  # messages of one kind
HEX_DIGITS = range(40, 400)  # of one frame: neither empty nor long


def sample() -> dict[str, str]:
    """Frames in hexadecimal, each with the kind of its message."""
    found: dict[str, str] = {}
    count = Counter[str]()

    @seed(1)
    @settings(
        max_examples=3000,
        database=None,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
        deadline=None,
    )
    @given(messages)
    def collect(message: PeerMessage) -> None:
        inner = getattr(message, "request", None) or getattr(message, "outcome", None)
        kind = " ".join(recorded_name(type(part)) for part in (message, inner) if part is not None)
        frame = encode(message).hex()
        if count[kind] < EACH and len(frame) in HEX_DIGITS and frame not in found:
            count[kind] += 1
            found[frame] = kind

    collect()
    return found


if __name__ == "__main__":
    for frame, kind in sorted(sample().items(), key=lambda pair: pair[::-1]):
        sys.stdout.write(json.dumps({"message": kind, "frame": frame}) + "\n")
