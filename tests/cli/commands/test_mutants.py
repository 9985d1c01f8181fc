"""`raftsim mutants`, and the `-mutant` option of commands that run simulations."""

import json
from collections.abc import Iterator
from concurrent.futures import Future
from pathlib import Path
from typing import Any

import pytest

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.cli.main import main
from tests.cli.terminal import run

pytestmark = pytest.mark.integration

ID = "commit-prior-term"


def test_list_shows_every_mutant() -> None:
    done = run("mutants", "-list", "-json")
    assert [row["Mutant"] for row in json.loads(done.out)] == list(CATALOGUE)


def test_mutant_is_described_and_its_reproducer_runs() -> None:
    done = run("mutants", ID)
    assert done.code == 0
    assert done.out.startswith(f"{ID} (B24): an entry from an older term is committed by counting replicas\n")
    assert "Source: Raft section 5.4.2" in done.out
    assert done.out.endswith("PASS  1 of 1\n")


def test_search_finds_only_the_mutant() -> None:
    done = run("mutants", "any-log-gets-the-vote", "-search", "-storm=5s", "-repetitions=3", "-correct=4", "-json")
    assert done.code == 0
    found, correct = json.loads(done.out)
    assert (found["Finds"], found["Judges"]) == (3, {"up-to-date votes": 1, "election rules": 2})
    assert found["From"] <= found["Mean"] < found["To"]
    assert (correct["Mutant"], correct["Seeds"], correct["Finds"], correct["Mean"]) == ("none", 4, 0, None)


def test_search_uses_the_tier_of_the_mutant() -> None:
    done = run("mutants", "restore-reuses-indexes", "-search", "-storm=1s", "-seeds=0..0", "-json")
    _, control = json.loads(done.out)
    assert (control["Mutant"], control["Seeds"], control["Finds"]) == ("none (agent)", 1, 0)


def test_search_reports_missed_mutants() -> None:
    done = run("mutants", "any-log-gets-the-vote", "-search", "-storm=100ms", "-seeds=0..1", "-correct=0", "-markdown")
    assert done.code == 1
    assert done.out.splitlines()[2].startswith("| any-log-gets-the-vote | B07 | 2 | 0 | - | - | ")


def test_scenario_with_a_mutant_fails_and_so_does_its_replay(tmp_path: Path) -> None:
    trace = str(tmp_path / "trace.gz")
    done = run("run", "figure-8", "-seed=3", f"-mutant={ID}", f"-trace={trace}")
    assert done.code == 1
    assert "invariant commit quorum" in done.out
    assert done.out.endswith(f"Replay: raftsim run scenarios/figure-8.yaml -seed=3 -mutant={ID}\n")
    again = run("replay", trace)
    assert (again.code, again.out[:44]) == (0, f"SAME    figure-8 (seed 3, mutant {ID})"[:44])


def test_sweep_with_a_mutant_prints_a_replay_command(tmp_path: Path) -> None:
    swarm = ("sweep", "swarm", "-storm=5s", "-mutant=any-log-gets-the-vote")
    done = run(*swarm, "-seeds=0..7", "-j=1", f"-dir={tmp_path}")
    assert done.code == 1
    replay = next(line for line in done.out.splitlines() if "Replay: " in line).partition("Replay: raftsim ")[2]
    assert replay.endswith("-storm=5s -mutant=any-log-gets-the-vote")
    again = run(*replay.split(), f"-dir={tmp_path}")
    assert again.code == 1
    assert "election rules" in again.out


def test_interrupted_search_prints_partial_results(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def interrupted(futures: dict[Future[Any], str]) -> Iterator[Future[Any]]:
        yield next(future for future, id in futures.items() if id == ID)
        raise KeyboardInterrupt

    monkeypatch.setattr("raftsim.bughunt.sweep.process_pool.as_completed", interrupted)
    assert main(["mutants", ID, "any-log-gets-the-vote", "-j=1"]) == 130
    assert capsys.readouterr().out.splitlines()[-3].startswith(ID)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("mutants no-such", "unknown mutant 'no-such'"),
        ("run figure-8 -mutant=comit-prior-term", "did you mean commit-prior-term?"),
        ("run leader-crash -live -mutant=commit-prior-term", "-mutant can't be used with -live"),
        ("sweep swarm -mutant=x", "unknown mutant 'x'"),
        ("sweep swarm -storm=2x", "-storm: not a valid duration"),
        ("sweep swarm -storm=2h", "-storm: must be at most 1h, got 2h"),
        ("sweep figure-8 -storm=1s", "-storm only applies to the swarm"),
        ("mutants -list -search", "-list and -search can't be used together"),
        ("mutants -list -json -markdown", "-json and -markdown can't be used together"),
    ],
)
def test_bad_options(line: str, message: str) -> None:
    done = run(*line.split())
    assert (done.code, done.out) == (2, "")
    assert message in done.err


def test_trace_with_an_unknown_mutant(tmp_path: Path) -> None:
    trace = tmp_path / "trace.jsonl"
    run("run", "figure-8", "-seed=3", f"-mutant={ID}", f"-trace={trace}")
    trace.write_text(trace.read_text().replace(f'"mutant":"{ID}"', '"mutant":"x\\u001b"'))
    done = run("replay", str(trace))
    assert (done.code, done.out) == (2, "")
    assert "this version of raftsim has no mutant named" in done.err
    assert "\x1b" not in done.err
