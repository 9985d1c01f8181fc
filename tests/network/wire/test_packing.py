"""Tests for converting plain data to msgpack and back."""

from typing import Any

import pytest

from raftsim.network.wire.packing import after_magic, pack, unpack
from raftsim.raft.errors import ProtocolViolation


@pytest.mark.parametrize(
    ("plain", "expected"),
    [(("m", 1, 2), (1, 2)), (("m",), ()), (("a", 1), None), (("z", 1), None), ((), None), ("m", None), (7, None)],
)
def test_after_magic(plain: Any, expected: Any) -> None:
    assert after_magic(pack(plain), "m") == expected


def test_lone_surrogate_round_trip() -> None:
    assert unpack(pack("a\udc80")) == "a\udc80"


@pytest.mark.parametrize("payload", [pack({1: 2}), b"\xc1", b""], ids=["integer key", "reserved byte", "empty"])
def test_invalid_payload_is_rejected_with_a_reason(payload: bytes) -> None:
    assert after_magic(payload, "m") is None
    with pytest.raises(ProtocolViolation, match=r"invalid msgpack: \w"):
        unpack(payload)
