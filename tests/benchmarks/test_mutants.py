"""The mutant benchmark reports both finds and misses."""

from pathlib import Path

import pytest

from benchmarks.mutants import main

pytestmark = pytest.mark.integration


@pytest.mark.parametrize(("seconds", "check"), [("300", "voters only"), ("0.000001", "not found")])
def test_row_names_the_check(capsys, seconds, check):
    main(["-mutants=pre-votes-counted", f"-seconds={seconds}"])
    row = capsys.readouterr().out.splitlines()[-2]
    assert row.startswith("| `pre-votes-counted` |")
    assert row.endswith(f"| {check} |")


def test_checkouts_are_compared_on_one_tier(capsys):
    mutants = "-mutants=pre-votes-counted,dead-connections-kept"
    main([mutants, "-tier=protocol", f"-before={Path(__file__).parents[2]}"])
    _, _, row, total = capsys.readouterr().out.splitlines()
    assert row.count("| voters only |") == total.count("| 1 of 1 found |") == 2
