"""The README's animation shows the whole story, reveals nothing about its machine, and can still be recorded."""

import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

from tests.docs.animation import FILE, check_is_anonymous, record


def check(svg: str) -> None:
    text = " ".join(ET.fromstring(svg).itertext())
    for expected in ("$ raftsim demo", "Wrote demo=1", "Killed n", "CANDIDATE", "Removed n", "infinite"):
        assert expected in text
    check_is_anonymous(svg)
    assert len(svg.encode()) < 100_000


def test_committed_animation() -> None:
    check(FILE.read_text(encoding="utf-8"))


@pytest.mark.parametrize("text", ["state in /home/you", "~/.venv/bin/raftsim", "ui/?live#token=abc"])
def test_paths_and_tokens_are_detected(text: str) -> None:
    with pytest.raises(AssertionError):
        check_is_anonymous(f"<text>{text}</text>")


@pytest.mark.integration
@pytest.mark.live
def test_recording(tmp_path: Path) -> None:
    check(record(tmp_path, "raftsim demo -http-port=0 -rpc-port=0", speed=10))
