"""`raftsim diff` shows the first difference between two traces."""

import gzip
import json
import re
from pathlib import Path

import pytest

from raftsim.cli.main import main
from tests.cli.terminal import CRASH


def test_diff_shows_the_first_difference(crash: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    same, other = tmp_path / "same.jsonl", tmp_path / "other.jsonl"
    assert main(["run", CRASH, "-seed=5", f"-trace={same}", "-json"]) == 0
    lines = same.read_text().splitlines(keepends=True)
    number = next(n for n, line in enumerate(lines) if '"kind":"commit"' in line and '"role":"leader","term":2' in line)
    index = json.loads(lines[number])["fields"]["index"]
    lines[number] = lines[number].replace(f'"index":{index}', '"index":4999')
    other.write_text("".join(lines))
    capsys.readouterr()
    assert main(["diff", crash, str(same)]) == 0
    assert re.fullmatch(r"SAME    all [\d,]+ events match\n", capsys.readouterr().out)
    assert main(["diff", crash, str(other)]) == 1
    found = capsys.readouterr().out.splitlines()
    assert found[0] == f"DIFFERS at event {number}. Preceding events in both traces:"
    assert [int(line.split()[1]) for line in found[1:4]] == [number - 3, number - 2, number - 1]
    half = found.index(f"In {other} (seed 5):")
    assert found[4] == f"In {crash} (seed 5):"
    assert f"commits up to entry {index}" in found[5]
    assert "commits up to entry 4999" in found[half + 1]
    assert found[6:half] == found[half + 2 :]
    assert half > 8


def test_diff_reports_a_shorter_trace(crash: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    *lines, end = gzip.decompress(Path(crash).read_bytes()).splitlines(keepends=True)
    shorter = tmp_path / "shorter.jsonl"
    ending = json.loads(end) | {"events": len(lines) - 2}
    shorter.write_bytes(b"".join(lines[:-1]) + json.dumps(ending).encode() + b"\n")
    assert main(["diff", crash, str(shorter)]) == 1
    assert capsys.readouterr().out.splitlines()[-1] == "(end of trace)"


def test_diff_names_a_field_that_the_event_line_omits(crash, tmp_path, capsys):
    other = tmp_path / "other.jsonl"
    other.write_bytes(gzip.decompress(Path(crash).read_bytes()).replace(b'"founder":false', b'"founder":true', 1))
    assert main(["diff", crash, str(other)]) == 1
    assert "The second event's fields['hard']['founder'] is True instead of False." in capsys.readouterr().out
