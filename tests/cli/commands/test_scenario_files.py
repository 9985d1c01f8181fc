"""`raftsim new`, `check` and `show`, which handle scenario files."""

from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.scenario.library import names


def test_new_scenario_passes(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["new", "my-outage"]) == 0
    assert "raftsim run my-outage.yaml" in capsys.readouterr().out
    assert main(["check", "my-outage.yaml"]) == 0
    message = capsys.readouterr().out
    assert "ok, 7 steps" in message
    assert "-live" in message
    assert main(["run", *["my-outage.yaml"] * 2, "-seed=1"]) == 0
    capsys.readouterr()
    text = (folder / "my-outage.yaml").read_text()
    for name, error in (
        ("my-outage", 'File "my-outage.yaml" already exists\n'),
        ("My Outage", "a scenario name can only contain"),
    ):
        assert main(["new", name]) == 2
        assert capsys.readouterr().err.startswith(error)
    assert (folder / "my-outage.yaml").read_text() == text
    (folder / "scenarios").mkdir()
    assert main(["new", "other"]) == 0
    assert "other" in names()


def test_check_reports_every_error_with_its_location(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "one.yaml").write_text("name: one\nsteps:\n  - kil: leader\n  - run: soon\n")
    (folder / "two.yaml").write_text("name: two\nsteps: [\n")
    assert main(["check", "one.yaml", "bridge", "two.yaml"]) == 2
    out, err = capsys.readouterr()
    assert out.startswith("bridge: ok, ")
    places = [line.partition(" error: ")[0] for line in err.splitlines()]
    assert places[:3] == ["one.yaml:3:5:", "one.yaml:4:10:", "two.yaml:3:1:"]
    assert places[3:] == ["3 errors, see 'raftsim guide scenario-language' for the syntax"]


def test_show_draws_a_timeline(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "cut.yaml").write_text(
        "name: cut\nsteps:\n  - until: {leader: one}  # soon\n  - isolate: leader\n  - run: 4s\n  - heal: all\n"
        "  - crash: n1\n  - run: 4s\n"
    )
    assert main(["show", "cut.yaml", "-seed=3"]) == 0
    lines = capsys.readouterr().out.splitlines()
    rows = {line.split("  ")[0]: line[24:] for line in lines if line[:1].strip()}
    assert all(len(line) <= 80 for line in lines[:-2])
    assert sum("////" in rows[name] for name in ("n1", "n2", "n3")) == 1
    assert rows["n1"].endswith("xxxxxxxxxx")
    assert sum("====" in rows[name] for name in ("n1", "n2", "n3")) >= 1
    first, last = [line for line in lines if line.startswith("run: 4s")]
    assert 0 < first.index("|") < first.rindex("|") <= last.index("|") < last.rindex("|") == 79
    assert lines[-1] == "Replay: raftsim run cut.yaml -seed=3"


def test_show_handles_an_immediate_failure(folder: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (folder / "short.py").write_text("def scenario(c):\n    c.fly()\n")
    assert main(["check", "short.py"]) == 0
    assert "ok, Python" in capsys.readouterr().out
    assert main(["show", "short.py"]) == 3
    assert "\nINVALID  short.py:2: " in capsys.readouterr().out
