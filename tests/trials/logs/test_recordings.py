"""Run `raftsim explain` on the logs of real outages, and grade it against what really happened."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.trials.logs.answers import explain_all_ways
from tests.trials.logs.recordings import RECORDINGS, SUFFIX, load
from tests.trials.logs.summary import Result

# The trials in which raftsim reports only a symptom, with the fault that it doesn't name.
KNOWN_MISSES = {"etcd-port-blocked-2013": ["port-blocked"]}


@pytest.mark.parametrize("path", sorted(RECORDINGS.glob(f"*{SUFFIX}")), ids=lambda path: path.name.removesuffix(SUFFIX))
def test_recorded_trial_has_no_violation(path: Path) -> None:
    outage = load(path)
    result = Result.of(outage, explain_all_ways(outage))
    known_misses = KNOWN_MISSES.get(path.name.removesuffix(SUFFIX), [])
    assert result.violations() == [f"cause not named: {fault}" for fault in known_misses]
    assert bool(result.logged) == bool(result.faults)
