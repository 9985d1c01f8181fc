"""Finds the double write of a careless program, and repeats it."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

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


def test_a_careless_program_is_caught_and_a_careful_one_passes_the_same_seed() -> None:
    seed = first_failure(careful=False, seeds=200)
    assert seed is not None
    assert count_while_the_leader_dies(seed, careful=True) == TIMES


def test_a_careful_program_passes_every_seed() -> None:
    assert first_failure(careful=True, seeds=500) is None


def test_a_failure_is_the_same_in_every_process(tmp_path: Path) -> None:
    seed = first_failure(careful=False, seeds=200)
    results = set()
    for number in range(10):
        trace = tmp_path / f"{number}.trace"
        program = REPEAT.format(seed=seed, trace=str(trace))
        environment = {**os.environ, "PYTHONHASHSEED": str(number)}
        run = subprocess.run([sys.executable, "-c", program], env=environment, capture_output=True, check=True)
        results.add((run.stdout, digest(trace)))
    [(count, _)] = results
    assert int(count) == TIMES + 1
