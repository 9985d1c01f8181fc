"""Virtual time finds and reproduces a duplicate write caused by unsafe retries."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.testing.virtual.counter import count_while_the_leader_dies

TIMES = 10
REPEAT = """
from tests.testing.virtual.counter import count_while_the_leader_dies
print(count_while_the_leader_dies({seed}, careful=False, trace={trace!r}))
"""


def first_failure(*, careful: bool, seeds: int) -> int | None:
    return next((seed for seed in range(seeds) if count_while_the_leader_dies(seed, careful=careful) != TIMES), None)


def digest(trace: Path) -> str:
    return str(json.loads(trace.read_text().splitlines()[-1])["digest"])


def test_duplicate_write_occurs_only_with_unsafe_retries() -> None:
    seed = first_failure(careful=False, seeds=200)
    assert seed is not None
    assert count_while_the_leader_dies(seed, careful=True) == TIMES


@pytest.mark.parametrize("seeds", [10, pytest.param(500, marks=pytest.mark.soak)])
def test_idempotent_retries_pass_every_seed(seeds: int) -> None:
    assert first_failure(careful=True, seeds=seeds) is None


@pytest.mark.integration
@pytest.mark.parametrize("processes", [3, pytest.param(10, marks=pytest.mark.soak)])
def test_failure_is_reproducible_across_processes(processes: int, tmp_path: Path) -> None:
    seed = first_failure(careful=False, seeds=200)
    results = set()
    for number in range(processes):
        trace = tmp_path / f"{number}.trace"
        program = REPEAT.format(seed=seed, trace=str(trace))
        environment = {**os.environ, "PYTHONHASHSEED": str(number)}
        run = subprocess.run([sys.executable, "-c", program], env=environment, capture_output=True, check=True)
        results.add((run.stdout, digest(trace)))
    [(count, _)] = results
    assert int(count) == TIMES + 1
