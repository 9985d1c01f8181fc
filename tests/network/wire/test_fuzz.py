"""Runs the decoder fuzzer in a separate process, which has a memory cap."""

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.linux


@pytest.mark.parametrize(("seed", "cases"), [(1, 1500), pytest.param(2, 20_000, marks=pytest.mark.soak)])
def test_decoders_stay_within_the_memory_cap(seed: int, cases: int) -> None:
    command = [sys.executable, "-m", "tests.network.wire.fuzz", str(seed), str(cases)]
    result = subprocess.run(command, cwd=Path(__file__).parents[3], capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
