"""`raftsim explore` saves the path to a violation as a scenario, or explains why it can't."""

from pathlib import Path
from typing import Any

import pytest

from raftsim.cli.main import main
from raftsim.raft.raft import Raft
from raftsim.scenario.language.load import load
from tests.bughunt.explore.injected_bugs import BUGS, Inject, vote_forgotten

pytestmark = pytest.mark.integration


@pytest.mark.parametrize(("inject", "bounds", "invariant"), BUGS[:1])
def test_scenario_is_written_run_and_reported(
    inject: Inject,
    bounds: dict[str, Any],
    invariant: str,
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
) -> None:
    inject(monkeypatch)
    file = tmp_path / "found.yaml"
    options = [f"-{name}={value}" for name, value in bounds.items()]
    assert main(["explore", *options, f"-scenario={file}"]) == 1
    printed, err = capsys.readouterr()
    assert f"VIOLATED  {invariant}: " in printed
    assert err.startswith(f"Wrote {file} and ran it: invariant commit quorum, ")
    assert load(str(file)).violates == invariant
    assert main(["run", str(file), "-seed=3"]) == 1
    assert "FAIL" in capsys.readouterr().out


def test_no_scenario_is_written_without_a_violation(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "found.yaml"
    assert main(["explore", "-terms=1", "-entries=0", "-reachable", f"-scenario={file}"]) == 0
    assert "always             a leader can still be elected" in capsys.readouterr().out
    assert not file.exists()


def test_unwritable_file_is_rejected_before_the_search(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    vote_forgotten(monkeypatch)
    assert main(["explore", "-terms=1", "-entries=0", f"-scenario={tmp_path}"]) == 2
    output = capsys.readouterr()
    assert (output.out, output.err.splitlines()[0]) == ("", f"-scenario: can't write {tmp_path}: it's a directory")


def test_inexpressible_path_gives_a_one_line_error(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(Raft, "lead", lambda *_: 1 // 0)
    assert main(["explore", "-nodes=1", "-terms=1", "-entries=0", f"-scenario={tmp_path}/x.yaml"]) == 1
    assert "single-server cluster" in capsys.readouterr().err
    assert not list(tmp_path.iterdir())
