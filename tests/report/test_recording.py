"""Tests for the trace embedded in a report, which can be complete, an excerpt, or absent."""

import gzip
from collections import Counter
from pathlib import Path

import pytest

from raftsim.report import recording as recordings
from raftsim.report.recording import recording
from raftsim.trace.events import DELIVER, SEND
from raftsim.trace.excerpt import excerpt
from tests.call_count import counted_calls
from tests.trace import runs


def test_small_trace_is_complete(trace: Path) -> None:
    found = recording(str(trace))
    assert found is not None
    assert found.whole
    assert gzip.decompress(found.packed) == gzip.decompress(trace.read_bytes())


def test_large_trace_becomes_an_excerpt(trace: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(recordings, "MAX_BYTES", trace.stat().st_size * 3 // 4)
    found = recording(str(trace))
    assert found is not None
    assert not found.whole
    assert gzip.decompress(found.packed).decode().splitlines() == list(excerpt(str(trace)))
    monkeypatch.setattr(recordings, "MAX_BYTES", 1000)
    assert recording(str(trace)) is None


def test_excerpt_is_a_valid_trace(trace: Path, tmp_path: Path) -> None:
    """An excerpt omits only messages. Every delivery keeps its send, and every election keeps its votes."""
    path = tmp_path / "excerpt.jsonl"
    path.write_text("".join(f"{line}\n" for line in excerpt(str(trace))))
    whole, part = runs.read(trace), runs.read(path)
    kinds, kept = Counter(record.kind for record in whole), Counter(record.kind for record in part)
    assert kept[SEND] < kinds[SEND] / 2
    assert {kind for kind in kinds if kept[kind] < kinds[kind]} <= {SEND, DELIVER, "drop", "duplicate"}
    for record in part:
        cause = part[record.cause - 1] if record.cause else None
        if record.kind == DELIVER and cause is not None and cause.kind == SEND:
            assert cause.fields == record.fields
        if record.kind == "role" and record.fields["role"] == "leader":
            assert cause is not None
            assert cause.kind == DELIVER


def test_excerpt_costs_little_more_than_reading_the_trace_twice(trace: Path) -> None:
    with counted_calls() as reading:
        runs.read(trace)
    with counted_calls() as shortening:
        list(excerpt(str(trace)))
    assert shortening.total < 2.5 * reading.total
