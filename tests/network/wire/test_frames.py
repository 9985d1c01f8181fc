import itertools

import pytest
from hypothesis import given
from hypothesis import strategies as st

from raftsim.network.wire.frames import FrameDecoder, frame
from raftsim.raft.errors import ProtocolViolation


@given(st.lists(st.binary(max_size=40), min_size=1, max_size=6), st.data())
def test_frames_round_trip_across_arbitrary_splits(payloads: list[bytes], data: st.DataObject) -> None:
    stream = b"".join(frame(payload) for payload in payloads)
    cuts = data.draw(st.lists(st.integers(1, len(stream) - 1), min_size=1, max_size=8))
    edges = [0, *sorted(cuts), len(stream)]
    decoder = FrameDecoder()
    received = [payload for start, end in itertools.pairwise(edges) for payload in decoder.feed(stream[start:end])]
    assert received == payloads
    assert not decoder.in_frame


def test_frame_size_limit_is_inclusive() -> None:
    assert FrameDecoder(8).feed(frame(b"12345678")) == [b"12345678"]
    with pytest.raises(ProtocolViolation, match=r"9 bytes.* 8"):
        FrameDecoder(8).feed(frame(b"123456789")[:4])


def test_truncated_frame_is_detected() -> None:
    whole = frame(b"payload")
    for end in range(1, len(whole)):
        decoder = FrameDecoder()
        assert decoder.feed(whole[:end]) == []
        assert decoder.in_frame


@given(st.integers(0, 80) | st.integers(0, (1 << 32) - 1), st.binary(min_size=64, max_size=64))
def test_length_prefix_delimits_frame_or_is_rejected(length: int, body: bytes) -> None:
    stream = length.to_bytes(4, "big") + body[: length + 3]  # the extra bytes are less than another header
    if length > 64:
        with pytest.raises(ProtocolViolation):
            FrameDecoder(64).feed(stream)
    else:
        assert FrameDecoder(64).feed(stream) == [body[:length]]
