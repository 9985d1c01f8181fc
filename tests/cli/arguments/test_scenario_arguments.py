"""Scenario arguments on the command line: names, `-do`, and `-set`."""

from pathlib import Path

import pytest

from raftsim.base.data_files import bundled_directory
from raftsim.cli.main import main
from raftsim.scenario.library import names

LIST_HINT = "Run 'raftsim list' to see the available scenarios"


def test_do_and_set_are_checked_and_repeated_in_the_replay_line(capsys: pytest.CaptureFixture[str]) -> None:
    again = "-do='crash leader; until leader one' -seed=3 -set=cluster.nodes=5"
    assert main(["run", "-do", "crash leader; until leader one", "-set", "cluster.nodes=5", "-seed=3"]) == 0
    out = capsys.readouterr().out
    assert "    0.000s  5 servers started\n" in out
    assert out.endswith(f"\nReplay: raftsim run {again}\n")
    assert main(["run", "leader-crash", "-set=cluster.nodes=99", "-set=clutser.x=1"]) == 2
    error = capsys.readouterr().err
    assert " with -set:10:18: error: must be between 1 and 9, got 99\n" in error
    assert "unknown key 'clutser' in a scenario (did you mean 'cluster'?)" in error


def test_bundled_scenarios_are_found_by_name_in_any_directory(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert not list(folder.iterdir())
    assert sorted(path.stem for path in bundled_directory("scenarios").glob("*.yaml")) == list(names())
    assert main(["run", "remove-leader", "-seed=3"]) == 0
    assert capsys.readouterr().out.endswith("Replay: raftsim run remove-leader -seed=3\n")


def test_unknown_scenario_suggests_the_closest_name(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "outage.yaml").write_text("name: outage\nsteps: [{run: 1s}]\n")
    for name, error in (
        ("remove-laeder", f"remove-laeder: error: scenario not found (did you mean remove-leader?). {LIST_HINT}"),
        ("outage", f"outage: error: scenario not found (did you mean outage.yaml?). {LIST_HINT}"),
        ("zzz", f"zzz: error: scenario not found. {LIST_HINT}"),
        ("none.py", "none.py: error: can't read the file: No such file or directory"),
        ("some/none.yaml", "some/none.yaml: error: can't read the file: No such file or directory"),
    ):
        assert main(["run", name]) == 2
        assert capsys.readouterr().err.splitlines() == [error, "1 error, nothing was run"]
