"""`-report`: an HTML page, and a JSON file with the same data."""

import json
from pathlib import Path

import pytest

from raftsim.cli.main import main

pytestmark = pytest.mark.integration

SCENARIOS = Path(__file__).parents[3] / "scenarios"
REPORTED = """
name: passes
clients: [{name: app, count: 2, mix: {get: 5, put: 5, cas: 2}}]
steps:
  - until: {leader: one}
  - run: 1s
"""


@pytest.fixture
def work(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The working directory."""
    (tmp_path / "passes.yaml").write_text(REPORTED)
    monkeypatch.chdir(tmp_path)
    return tmp_path


def test_report_writes_html_and_json(work: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["run", "passes.yaml", "-seed=5", "-report=run.html"]) == 0
    assert capsys.readouterr().out.splitlines()[-2:] == [
        "Replay: raftsim run passes.yaml -seed=5",
        "Report: run.html",
    ]
    assert "raftsim run passes.yaml -seed=5" in (work / "run.html").read_text()
    data = json.loads((work / "run.json").read_text())
    (run,) = data["runs"]
    assert data["schema"] == "raftsim.report/1"
    assert (run["facts"]["verdict"], run["facts"]["seed"]) == ("pass", 5)
    assert [step["line"] for step in run["facts"]["steps"]] == [5, 6]
    assert run["clients"]["verdict"] == "ok"
    assert {client["name"] for client in run["clients"]["clients"]} == {"app-1", "app-2"}
    assert len(run["trace"]["elections"]) == 1
    assert sorted(path.name for path in work.iterdir()) == ["passes.yaml", "run.html", "run.json"]


def test_report_covers_multiple_runs_with_a_mutant(work: Path) -> None:
    """The runs use other processes, and only these have the bug."""
    files = [f"{SCENARIOS}/figure-8.yaml", "passes.yaml"]
    assert main(["run", *files, "-seed=17", "-mutant=commit-prior-term", "-report=run.html", "-json"]) == 1
    broken, passed = json.loads((work / "run.json").read_text())["runs"]
    assert (broken["facts"]["verdict"], passed["facts"]["verdict"]) == ("violated", "pass")
    (violated,) = [found for found in broken["trace"]["invariants"] if found["violation"]]
    assert violated["name"] == broken["facts"]["failed_check"] == "commit quorum"
    assert violated["violation"]["causes"]


@pytest.mark.live
def test_live_run_report(work: Path) -> None:
    """Live runs have no trace, so the report shows only steps and observations."""
    assert main(["run", "passes.yaml", "-live", "-slack=10", "-report=run.html"]) == 0
    (run,) = json.loads((work / "run.json").read_text())["runs"]
    assert run["trace"] is None
    assert run["facts"]["steps"][0]["told"]
    assert "<dd>live</dd>" in (work / "run.html").read_text()


@pytest.mark.parametrize(
    ("option", "message"),
    [
        ("-report=run.txt", "-report: the filename must end in .html, got 'run.txt'"),
        ("-report=nowhere/run.html", "-report: can't write nowhere/run.html: the directory nowhere doesn't exist"),
        ("-report=folder.html", "-report: can't write folder.html: it's a directory"),
        ("-junit=folder.html", "-junit: can't write folder.html: it's a directory"),
    ],
)
def test_unwritable_report_path_is_rejected(
    option: str, message: str, work: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """The command fails before any run."""
    (work / "folder.html").mkdir()
    assert main(["run", "passes.yaml", option]) == 2
    out, err = capsys.readouterr()
    assert message in err
    assert not out


def test_summary_counts_an_outage_after_the_last_event(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    scenario = tmp_path / "stop.yaml"
    scenario.write_text(
        "name: stop\ncluster: {nodes: 3, election: [5s, 10s]}\nsettings: {fast_failover: false}\n"
        "steps: [{until: {leader: one}, within: 30s}, {run: 1s}, {stop: leader}, {run: 4s}]\n"
    )
    assert main(["run", str(scenario), "-seed=1"]) == 0
    assert "No leader for 4" in capsys.readouterr().out
