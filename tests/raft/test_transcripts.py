"""Compares the messages between servers with the transcripts in tests/raft/transcripts.

After an intended change, write them again and read the difference: `python -m tests.raft.test_transcripts`.
"""

from pathlib import Path

import pytest

from tests.raft.transcript import play

TRANSCRIPTS = sorted((Path(__file__).parent / "transcripts").glob("*.txt"))


@pytest.mark.parametrize("path", TRANSCRIPTS, ids=lambda path: path.stem)
def test_transcript(path: Path) -> None:
    text = path.read_text()
    assert play(text) == text


def test_transcripts_exist_and_have_output() -> None:
    assert len(TRANSCRIPTS) >= 6
    for path in TRANSCRIPTS:
        assert sum(line.startswith("  ") for line in path.read_text().splitlines()) > 10, path


def test_missing_output_line_is_regenerated() -> None:
    for path in TRANSCRIPTS:
        lines = path.read_text().splitlines()
        output = next(number for number, line in enumerate(lines) if line.startswith("  "))
        assert play("\n".join(lines[:output] + lines[output + 1 :])) == path.read_text()


if __name__ == "__main__":
    for path in TRANSCRIPTS:
        path.write_text(play(path.read_text()))
