"""Tests for the frame that explains why a connection is rejected."""

import pytest

from raftsim.network.wire.frames import HEADER_BYTES, frame
from raftsim.network.wire.packing import pack
from raftsim.network.wire.refusal import IdentityTaken, encode_refusal, unpack_unless_refused
from raftsim.raft.errors import ProtocolViolation


def test_wire_layout_is_stable() -> None:
    assert encode_refusal("no") == frame(pack(("raftsim-refusal", "no")))
    assert encode_refusal("no", identity_taken=True) == frame(pack(("raftsim-refusal", "no", "identity taken")))


@pytest.mark.parametrize("identity_taken", [False, True])
@pytest.mark.parametrize(("reason", "kept"), [("#" * 600, 500), ("\n" + "#" * 600, 499)], ids=["printable", "newline"])
def test_reason_is_truncated_and_escaped(reason: str, kept: int, identity_taken: bool) -> None:
    with pytest.raises(ProtocolViolation) as caught:
        unpack_unless_refused(encode_refusal(reason, identity_taken=identity_taken)[HEADER_BYTES:])
    assert isinstance(caught.value, IdentityTaken) is identity_taken
    assert str(caught.value).isprintable()
    assert str(caught.value).count("#") == kept


@pytest.mark.parametrize(
    "plain",
    [
        ("raftsim", "no"),
        ("redis", "no"),
        ("raftsim", "no", "identity taken"),
        ("redis", "no", "identity taken"),
        ("raftsim-refusal", "no", "busy"),
        ("raftsim-refusal", "no", "other"),
    ],
)
def test_other_payloads_are_returned(plain: tuple[str, ...]) -> None:
    assert unpack_unless_refused(pack(plain)) == plain
