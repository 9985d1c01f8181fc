"""The swarm benchmark compares two checkouts, and only if they produce the same runs."""

import json
import shutil
from pathlib import Path

import pytest

from benchmarks import swarm_rate
from benchmarks.systems import BenchmarkError

pytestmark = [pytest.mark.integration, pytest.mark.linux]

ROOT = Path(__file__).parents[2]
TINY = ["-seeds=2", "-first=3", "-storm=1"]


@pytest.fixture(autouse=True)
def without_a_build(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))


def test_reports_speedup_and_skips_missing_build(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "rows.json"
    swarm_rate.main([*TINY, f"-before={ROOT}", f"-json={file}"])
    (row,) = json.loads(file.read_text())["rows"]
    assert (row["build"], row["seeds"]) == ("pure Python", 2)
    assert row.keys() >= {"events", "now_s", "before_s"}
    output = capsys.readouterr()
    assert "speedup" in output.out
    assert "compiled: skipped" in output.err


def test_digest_mismatch_aborts_benchmark(tmp_path: Path) -> None:
    package = shutil.copytree(ROOT / "raftsim", tmp_path / "older" / "raftsim")
    source = package / "bughunt" / "swarm" / "swarm_run.py"
    source.write_text(source.read_text().replace("digest_size=16", "digest_size=15"))
    with pytest.raises(BenchmarkError, match=r"different .*seed 3"):
        swarm_rate.main([*TINY, f"-before={package.parent}", "-builds=pure Python"])
