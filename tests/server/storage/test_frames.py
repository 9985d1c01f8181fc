"""Tests of the frame format."""

import struct
import zlib

import pytest

from raftsim.server.storage import frames

FRAME = bytes.fromhex("05000000 fbd293a3 bc20d622") + b"state" + bytes(7)  # at offset 56 of file 1


def test_stored_format() -> None:
    assert frames.encode_frame(b"state", 1, 56) == FRAME
    assert frames.decode_frame(FRAME, 1, 56, start=56) == frames.payload_of(FRAME, 5, 1, 56) == b"state"


def test_frames_are_padded_to_eight_bytes() -> None:
    assert [frames.frame_size(length) for length in (1, 4, 5, 12, 13)] == [16, 16, 24, 24, 32]


def test_payload_must_have_expected_length() -> None:
    assert frames.payload_of(FRAME, 4, 1, 56) is None
    assert frames.payload_of(FRAME[:17], 6, 1, 56) is None


def test_header_is_validated_without_payload() -> None:
    assert frames.declared_length(FRAME[:12], 1, 56) == 5
    assert frames.declared_length(FRAME[:11], 1, 56) is None


def test_empty_frame_is_invalid_despite_valid_checksum() -> None:
    head = struct.pack("<III", 0, 0, zlib.crc32(struct.pack("<QQII", 1, 0, 0, 0)))
    assert frames.decode_frame(head, 1, 0) is None


@pytest.mark.parametrize(("start", "end", "found"), [(0, 56, False), (0, 57, True), (56, 57, True), (64, 80, False)])
def test_header_search_range_is_half_open(start: int, end: int, found: bool) -> None:
    assert frames.has_header_between(bytes(56) + FRAME, 1, start, end) is found


def test_one_byte_payload_is_valid() -> None:
    assert frames.decode_frame(frames.encode_frame(b"x", 1, 0), 1, 0) == memoryview(b"x")
