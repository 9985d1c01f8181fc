"""The runner resumes, and never hides a trial that couldn't be built."""

import json
from dataclasses import asdict, replace
from pathlib import Path

import pytest

from tests.trials import runner
from tests.trials.__main__ import seed_list
from tests.trials.isolation import RECORD_FILE
from tests.trials.outages.examples import answer, record, truth
from tests.trials.runner import FAILED, NOT_RUN, PASSED, Batch, run_batch
from tests.trials.waiting import SetupError

UNBUILDABLE_SEED = 13
MISJUDGED_SEED = 14


@pytest.fixture(autouse=True)
def started_seeds(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """Replace real trials with records of a healthy cluster, and list the seeds that were started.

    A trial's seed also serves as the machine's load.
    """
    seeds = []

    def run_fake_trial(_kind: str, seed: int, _product: str | None, output: Path) -> None:
        seeds.append(seed)
        if seed == UNBUILDABLE_SEED:
            raise SetupError("timed out waiting for a leader")
        trial = replace(record({}, truth()), answers=[answer("outage" if seed == MISJUDGED_SEED else "healthy")])
        (output / RECORD_FILE).write_text(
            json.dumps(asdict(trial) | {"seed": seed, "seconds": 1, "load_per_core": seed})
        )

    monkeypatch.setattr(runner, "run_isolated", run_fake_trial)
    return seeds


def run(seeds: list[int], output: Path) -> tuple[int, str]:
    lines: list[str] = []
    return run_batch(Batch("outages", seeds, output), lines.append), "\n".join(lines)


def test_second_run_starts_only_trials_without_a_record(tmp_path: Path, started_seeds: list[int]) -> None:
    run([1, UNBUILDABLE_SEED], tmp_path)
    run([1, 2, UNBUILDABLE_SEED], tmp_path)
    assert started_seeds == [1, UNBUILDABLE_SEED, 2, UNBUILDABLE_SEED]


def test_log_trials_share_the_records_of_outage_trials(tmp_path: Path) -> None:
    run([1], tmp_path)
    assert Batch("logs", [1], tmp_path).has_record(1)


def test_unbuilt_trials_are_shown(tmp_path: Path) -> None:
    code, output = run([1, UNBUILDABLE_SEED], tmp_path)
    assert code == NOT_RUN
    assert "seed 13: NOT BUILT: timed out waiting for a leader" in output
    assert "Trials: 1 graded, 1 not built (seeds 13)" in output


@pytest.mark.parametrize(("seed", "code"), [(1, PASSED), (MISJUDGED_SEED, FAILED), (UNBUILDABLE_SEED, NOT_RUN)])
def test_exit_code(tmp_path: Path, seed: int, code: int) -> None:
    assert run([seed], tmp_path)[0] == code


def test_overloaded_trials_are_counted(tmp_path: Path) -> None:
    assert "overloaded" not in run([1], tmp_path)[1]
    assert "overloaded during 1 of them" in run([1, 40], tmp_path)[1]


def test_seed_ranges_include_both_ends() -> None:
    assert seed_list("8..10,3,9") == [3, 8, 9, 10]
