"""Run `raftsim explain` on the logs of real outages, and grade it against what really happened."""

from pathlib import Path

import pytest

from tests.trials.logs.answers import explain_all_ways
from tests.trials.logs.recordings import RECORDINGS, SUFFIX, load
from tests.trials.logs.summary import Result

pytestmark = pytest.mark.integration


@pytest.mark.parametrize("path", sorted(RECORDINGS.glob(f"*{SUFFIX}")), ids=lambda path: path.name.removesuffix(SUFFIX))
@pytest.mark.sampled(4)
def test_recorded_trial_has_no_violation(path: Path) -> None:
    outage = load(path)
    result = Result.of(outage, explain_all_ways(outage))
    assert result.violations() == []
    assert bool(result.logged) == bool(result.faults)
