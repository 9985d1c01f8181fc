"""Output, files, exit codes, and Ctrl-C handling of `raftsim shrink`."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim.bughunt.shrink import run_candidate
from raftsim.bughunt.shrink.run_candidate import RunResult
from raftsim.cli.main import main
from raftsim.scenario.language.load import load, parse
from raftsim.scenario.language.yaml_output import read
from raftsim.scenario.runner import run_simulated
from tests.cli.terminal import run

pytestmark = pytest.mark.integration

Patch = pytest.MonkeyPatch
MUTANT = "count-own-unsynced"
TOO_MUCH = """
name: too-much
about: A new leader is expected immediately.
steps:
  - until: {leader: one}
    within: 5s
  - put: {count: 20, clients: 3}
  - isolate: follower
  - run: 500ms
  - heal: all
  - crash: leader
  - run: 1ms
expect:
  - {leader: one}
"""


@pytest.fixture
def file(tmp_path: Path, monkeypatch: Patch) -> Path:
    monkeypatch.chdir(tmp_path)
    path = tmp_path / "too-much.yaml"
    path.write_text(TOO_MUCH)
    return path


def test_written_file_fails_the_same_check(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["shrink", file.name, "-seed=3", "-o", "small.yaml"]) == 0
    out, err = capsys.readouterr()
    assert not err
    lines = out.splitlines()
    assert lines[0].startswith("SHRUNK  from 7 steps to 3 in ")
    assert lines[1].startswith("        expectation: expect {leader: one} does not hold: leader is none")
    assert lines[2] == "        20 of 20 seeds fail the same way"
    assert lines[3] == "Replay: raftsim run small.yaml -seed=3"
    small = load("small.yaml")
    assert small.name == "too-much-shrunk"
    assert [next(iter(step)) for step in read(small.text)["steps"]] == ["until", "crash", "run"]
    comment = [line for line in small.text.splitlines() if line.startswith("#")]
    assert comment[0].startswith("# Fails the 'expectation' check: expect {leader: one} does not hold: leader is none")
    assert any("s  crash leader = n" in line for line in comment)
    assert comment[-3:] == [
        "# 20 of 20 seeds fail the same way (tested seeds 0 to 19).",
        "# Replay: raftsim run small.yaml -seed=3",
        "# Format: raftsim.scenario/2",
    ]
    assert main(["run", "small.yaml", "-seed=3"]) == 1
    assert main(["shrink", "small.yaml", "-seed=3"]) == 0
    again, summary = capsys.readouterr()
    assert "name: too-much-shrunk\n" in again
    assert summary.startswith("SHRUNK  from 3 steps to 3 in ")


def test_json_output(file: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["shrink", file.name, "-seed=3", "-json"]) == 0
    found = json.loads(capsys.readouterr().out)
    text = found.pop("scenario")
    assert run_simulated(parse(text, "x"), 3, lambda _: None).failed_check == "expectation"
    assert found.pop("reason").startswith("expect {leader: one} does not hold")
    assert found.pop("runs") > 10
    assert found == {
        "schema": "raftsim.shrink/1",
        "file": "too-much-shrunk.yaml",
        "failed_check": "expectation",
        "seed": 3,
        "mutant": "",
        "steps": 3,
        "complete": True,
        "seeds": 20,
        "seeds_failing": 20,
    }


def test_shrink_is_deterministic_across_processes(file: Path) -> None:
    texts = []
    for hash_seed in ("1", "2"):
        command = [sys.executable, "-m", "raftsim", "shrink", file.name, "-seed=3", "-budget=12"]
        env = {**os.environ, "PYTHONHASHSEED": hash_seed}
        done = subprocess.run(command, env=env, capture_output=True, text=True, check=True, timeout=60)
        texts.append(done.stdout)
    assert texts[0] == texts[1]


def test_partial_result_is_written_on_budget_exhaustion_or_ctrl_c(
    file: Path, monkeypatch: Patch, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["shrink", file.name, "-seed=3", "-budget=2", "-o", "some.yaml"]) == 0
    assert capsys.readouterr().out.startswith("SPENT  from 7 steps to ")

    left, run_original = 4, run_candidate.run

    def interrupted(text: str, seed: int) -> RunResult | None:
        nonlocal left
        left -= 1
        if not left:
            raise KeyboardInterrupt
        return run_original(text, seed)

    monkeypatch.setattr(run_candidate, "run", interrupted)
    assert main(["shrink", file.name, "-seed=3", "-o", "some.yaml"]) == 130
    out = capsys.readouterr().out
    assert out.startswith("STOPPED  from 7 steps to ")
    assert "seeds fail" not in out + Path("some.yaml").read_text()
    assert main(["run", "some.yaml", "-seed=3"]) == 1


def test_shrink_command_suggested_by_a_sweep_works(tmp_path: Path, monkeypatch: Patch) -> None:
    monkeypatch.chdir(tmp_path)
    swept = run("sweep", "swarm", "-seeds=10..10", "-storm=4s", f"-mutant={MUTANT}", "-j=1", f"-dir={tmp_path}")
    line = next(line for line in swept.out.splitlines() if "Shrink: " in line).partition("Shrink: raftsim ")[2]
    assert line == f"shrink swarm -seed=10 -storm=4s -mutant={MUTANT}"
    assert run(*line.split(), "-budget=60", "-o", "small.yaml").code == 0
    text = Path("small.yaml").read_text()
    assert text.startswith(f"# Fails the 'storage rules' check with the mutant {MUTANT} at ")
    replay = next(line for line in text.splitlines() if "Replay: " in line).partition("Replay: raftsim ")[2]
    assert replay.endswith(f" -mutant={MUTANT}")
    again = run(*replay.split())
    assert again.code == 1
    assert "(rule: durable index)" in " ".join(again.out.split())


@pytest.mark.parametrize(
    ("args", "code", "message"),
    [
        (["too-much.yaml"], 2, "Missing option -seed"),
        (["none.yaml", "-seed=1"], 2, "none.yaml: error: scenario not found"),
        (["too-much.yaml", "-seed=1", "-budget=0"], 2, "0 is not in the range"),
        (
            ["too-much.yaml", "-seed=1", "-budget=1", "-o", "no/such/folder"],
            2,
            "-o: can't write no/such/folder: ",
        ),
        (["too-much.yaml", "-seed=1", "-storm=5s"], 2, "-storm only applies to the swarm"),
        (["swarm", "-seed=1", "-mutant=no-such"], 2, "unknown mutant 'no-such'"),
        (
            ["too-much.yaml", "-seed=3", "-mutant=commit-prior-term"],
            3,
            "even without the mutant",
        ),
        (["well.yaml", "-seed=5"], 3, "well.yaml: seed 5 doesn't cause a violation"),
        (["swarm", "-seed=0", "-storm=1s"], 3, "swarm: seed 0 doesn't cause a violation"),
    ],
)
def test_shrink_errors(
    args: list[str], code: int, message: str, file: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file.with_name("well.yaml").write_text("name: well\nsteps:\n  - until: {leader: one}\n")
    assert main(["shrink", *args]) == code
    out, err = capsys.readouterr()
    assert message in err
    assert not out
