"""`raftsim sweep` on the command line."""

import gc
import json
import re
import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

from raftsim.bughunt.sweep import sweep_output, sweep_report
from raftsim.bughunt.sweep.seed_result import FAILED, VACUOUS, Result
from raftsim.bughunt.sweep.subjects import Swarm
from raftsim.bughunt.sweep.tally import Tally
from raftsim.cli.main import main
from raftsim.cli.printing.compile_hint import Pace, compile_hint
from tests.bughunt.sweep.test_process_pool import CRASH, SHORT
from tests.cli.terminal import CRASH as SCENARIO

pytestmark = pytest.mark.integration

VACUOUS_SCENARIO = """
name: double-crash
steps:
  - crash: n1
  - crash: n1
"""
Capture = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "home"))
    return tmp_path / "home"


def test_passing_sweep(home: Path, capsys: Capture) -> None:
    assert main(["sweep", SCENARIO, "-seeds=0..4", "-j=2"]) == 0
    out = capsys.readouterr().out
    assert "PASS  leader-crash: 5 of 5 seeds passed, 0 failed, 0 vacuous" in out
    assert "never seen" not in out
    assert [path.name for path in (home / "sweeps" / "leader-crash").iterdir()] == ["state.json"]


def test_json(capsys: Capture) -> None:
    assert main(["sweep", SCENARIO, "-seeds=3..4", "-j=1", "-json"]) == 0
    found = json.loads(capsys.readouterr().out)
    assert (found["schema"], found["subject"], found["seeds"]) == ("raftsim.sweep/1", "leader-crash", [3, 4])
    assert (found["done"], found["passed"], found["failures"]) == (2, 2, [])
    assert found["seen"]
    assert set(found["seen"]).isdisjoint(found["never_seen"])
    assert "joint configuration entered" in set(found["never_seen"]) - set(found["missed"])


def test_single_swarm_seed_prints_its_random_choices(capsys: Capture) -> None:
    assert main(["sweep", "swarm", "-seeds=9..9", "-j=1"]) == 0
    out = capsys.readouterr().out
    drawn = next(line for line in out.splitlines() if line.startswith("Random choices: "))
    assert json.loads(drawn.removeprefix("Random choices: "))["weather"]
    assert "Digest: " in out
    assert out.rindex("never seen") < out.index("PASS")
    assert "-tier=agent" in out.splitlines()[-1]


def test_single_number_selects_one_seed(capsys: Capture) -> None:
    assert main(["sweep", SCENARIO, "-seeds=3", "-j=1", "-json"]) == 0
    out, err = capsys.readouterr()
    assert json.loads(out)["seeds"] == [3, 3]
    assert "-seeds=0..2" in err


def test_failures_include_a_replay_command(tmp_path: Path, capsys: Capture) -> None:
    arguments = [
        "-executor=tests.bughunt.sweep.faulty_executors:clumsy",
        f"-dir={tmp_path / 'x'}",
        f"-junit={tmp_path / 'j.xml'}",
    ]
    assert main(["sweep", SCENARIO, "-seeds=4..6", *arguments]) == 1
    out = capsys.readouterr().out
    assert "FAIL  3 seeds: exception\n    seed 4, RuntimeError: run 17 of n3 fell over" in out
    assert f"Replay: raftsim run {SCENARIO} -seed=4\n" in out
    assert sorted(path.name for path in (tmp_path / "x").glob("seed-*")) == [f"seed-{seed}.json" for seed in (4, 5, 6)]
    kept = json.loads((tmp_path / "x" / "seed-5.json").read_text())
    assert (kept["seed"], kept["verdict"], kept["failed_check"]) == (5, "failed", "exception")
    assert kept["failed_check"] == "exception"
    suite = ET.parse(tmp_path / "j.xml").getroot()[0]
    assert (suite.get("tests"), suite.get("failures"), len(suite)) == ("3", "3", 3)


def test_report_links_to_the_first_failing_seed(tmp_path: Path, capsys: Capture) -> None:
    """The lowest failing seed gets a separate report."""
    scenario, page = tmp_path / "too-much.yaml", tmp_path / "sweep.html"
    scenario.write_text("name: too-much\nsteps:\n  - until: {leader: one}\nexpect: {voters: 4}\n")
    assert main(["sweep", str(scenario), "-seeds=5..7", "-j=1", f"-report={page}"]) == 1
    assert capsys.readouterr().out.endswith(f"Report: {page}\n")
    assert re.findall(r'<a href="(.+?)"', page.read_text()) == ["sweep-seed-5.html"]
    assert f"raftsim run {scenario} -seed=5" in page.read_text()
    assert json.loads(page.with_suffix(".json").read_text())["failures"][0]["count"] == 3
    (run,) = json.loads((tmp_path / "sweep-seed-5.json").read_text())["runs"]
    assert (run["facts"]["verdict"], run["facts"]["replay"]) == ("violated", f"raftsim run {scenario} -seed=5")


def test_swarm_report(tmp_path: Path) -> None:
    """The test reports a seed as if it had failed."""
    subject, tally = Swarm(0.5), Tally()
    tally.add(Result(3, FAILED, "liveness", "no leader"))
    sweep_report.write_sweep_report(
        str(tmp_path / "sweep.html"), subject, sweep_output.plain(subject, range(3, 4), tally, 1.0)
    )
    (run,) = json.loads((tmp_path / "sweep-seed-3.json").read_text())["runs"]
    assert run["facts"]["digest"] == subject.run(3).digest
    assert run["trace"]["elections"]
    assert 'href="#play=1"' in (tmp_path / "sweep-seed-3.html").read_text()


@pytest.mark.parametrize(("keep", "files"), [("all", 2), ("failures", 0), ("none", 0)])
def test_keep_option(keep: str, files: int, tmp_path: Path) -> None:
    assert main(["sweep", SCENARIO, "-seeds=0..1", "-j=1", f"-keep={keep}", f"-dir={tmp_path}"]) == 0
    assert len(list(tmp_path.glob("seed-*.json"))) == files


def test_interrupted_sweep_prints_its_results_and_can_be_resumed(capsys: Capture) -> None:
    words = ["sweep", SCENARIO, "-seeds=0..6"]
    assert main([*words, "-executor=tests.bughunt.sweep.faulty_executors:interrupted"]) == 130
    out = capsys.readouterr().out
    assert "STOPPED  leader-crash: 4 of 4 seeds passed" in out
    assert "3 seeds remaining" in out
    assert "-resume" in out
    assert main([*words, "-j=1", "-resume", "-json"]) == 0
    resumed = json.loads(capsys.readouterr().out)
    assert main([*words, "-j=1", "-json"]) == 0
    whole = json.loads(capsys.readouterr().out)
    times = ("wall_s", "work_s")
    assert {key: resumed[key] for key in resumed if key not in times} == {
        key: whole[key] for key in whole if key not in times
    }


def test_resume_requires_a_matching_sweep(capsys: Capture) -> None:
    assert main(["sweep", SCENARIO, "-resume"]) == 2
    assert "nothing to resume" in capsys.readouterr().err
    assert main(["sweep", SCENARIO, "-seeds=1", "-j=1"]) == 0
    capsys.readouterr()
    assert main(["sweep", SCENARIO, "-seeds=2", "-resume"]) == 2
    assert "fields: seeds" in capsys.readouterr().err


def test_worker_crash_exits_with_4(capsys: Capture) -> None:
    assert main(["sweep", SCENARIO, "-seeds=0..3", "-executor=tests.bughunt.sweep.faulty_executors:dying"]) == 4
    assert "the workers failed" in capsys.readouterr().err


def test_vacuous_scenario_exits_with_3(tmp_path: Path, capsys: Capture) -> None:
    file = tmp_path / "double-crash.yaml"
    file.write_text(VACUOUS_SCENARIO)
    assert main(["sweep", str(file), "-seeds=0..2", "-j=1"]) == 3
    assert "VACUOUS  3 seeds: vacuous\n    seed 0, crash n" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("words", "error"),
    [
        (["swarm", "-seeds=5..4"], "the last seed must be between the first seed and"),
        (["swarm", "-seeds=x"], "expected A..B"),
        (["swarm", "-seeds=0..1000000"], "a sweep is limited to 1,000,000 seeds"),
        (["swarm", "-seeds=0..99999999999999999999"], "expected A..B"),
        (["swarm", "-j=0"], "-j"),
        (["swarm", "-keep=some"], "-keep"),
        (["swarm", "-executor=none", "-seeds=1"], "-executor: expected dask://HOST:PORT or module:factory, got 'none'"),
        (["no-such-scenario"], "scenario not found"),
        ([], "argument"),
    ],
)
def test_bad_input(words: list[str], error: str, capsys: Capture) -> None:
    assert main(["sweep", *words]) == 2
    assert error in capsys.readouterr().err


def test_junit_escapes_any_text() -> None:
    tally = Tally()
    tally.add(Result(0, "pass"))
    tally.add(Result(1, FAILED, "a <judge>", "b'\x00' & ]]> \x1b[31m \ud800"))
    tally.add(Result(2, VACUOUS, "linearizability", "unknown"))
    suite = ET.fromstring(sweep_output.junit([(SHORT, tally)], 1.5).encode())[0]
    assert [[child.tag for child in case] for case in suite] == [[], ["failure"], ["error"]]
    assert suite[1][0].get("type") == "a <judge>"
    assert "Replay: raftsim sweep swarm -seeds=1..1" in (suite[1][0].text or "")
    assert (suite.get("tests"), suite.get("failures"), suite.get("errors")) == ("3", "1", "1")
    assert CRASH.replay(7) == "raftsim run leader-crash.yaml -seed=7"


def test_unwritable_directory_is_rejected(tmp_path: Path, capsys: Capture) -> None:
    (tmp_path / "file").touch()
    assert main(["sweep", "leader-crash", "-seeds=1", f"-dir={tmp_path}/file/sweep"]) == 2
    assert "Use -dir" in capsys.readouterr().err


def test_long_sweep_suggests_compiling_once(monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    monkeypatch.setattr("raftsim.cli.printing.compile_hint._ESTIMATE_AFTER_S", 0.0)
    monkeypatch.setattr("raftsim.cli.printing.compile_hint._BUILD_S", 1e-9)
    thresholds = gc.get_threshold()
    assert main(["sweep", SCENARIO, "-seeds=0..3", "-j=1"]) == 0
    hints = capsys.readouterr().err
    assert hints.count("Hint: this sweep has about") == 1
    assert hints.endswith("raftsim compile\n")
    assert gc.get_threshold() == thresholds


def test_compiling_is_not_suggested_for_a_file_in_the_agent_tier(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    monkeypatch.setattr("raftsim.cli.printing.compile_hint._ESTIMATE_AFTER_S", 0.0)
    monkeypatch.setattr("raftsim.cli.printing.compile_hint._BUILD_S", 1e-9)
    file = tmp_path / "agents.yaml"
    file.write_text("name: agents\ntier: agent\nsteps:\n  - run: 1s\n")
    assert main(["sweep", str(file), "-seeds=0..2", "-j=1"]) == 0
    assert "raftsim compile" not in capsys.readouterr().err


def test_compiling_is_only_suggested_if_it_saves_more_time_than_it_takes() -> None:
    assert compile_hint(elapsed_s=60, seeds_left=180, seeds_per_s=1) == ""
    assert "10 minutes left" in compile_hint(elapsed_s=60, seeds_left=600, seeds_per_s=1)


def test_remaining_time_does_not_include_the_start_of_the_workers() -> None:
    pace = Pace()
    assert pace.hint(now_s=30, seeds_left=1220) == ""
    assert "10 minutes left" in pace.hint(now_s=40, seeds_left=1200)
