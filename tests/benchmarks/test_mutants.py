"""The mutant benchmark reports both finds and misses."""

import pytest

from benchmarks.mutants import main

pytestmark = pytest.mark.integration


@pytest.mark.parametrize(("seconds", "check"), [("300", "voters only"), ("0.000001", "not found")])
def test_row_names_the_check(capsys, seconds, check):
    main(["-mutants=pre-votes-counted", f"-seconds={seconds}"])
    row = capsys.readouterr().out.splitlines()[-1]
    assert row.startswith("| `pre-votes-counted` |")
    assert row.endswith(f"| {check} |")
