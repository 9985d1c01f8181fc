"""Replay what `raftsim why` observed on real servers, and grade the current rules against the measured truth."""

from pathlib import Path

import pytest

from tests.trials.cluster_spec import PRODUCTS
from tests.trials.outages import violations
from tests.trials.outages.recordings import RECORDINGS, load, replay

PATHS = sorted(RECORDINGS.glob("*.json.gz"))


@pytest.mark.parametrize("path", PATHS, ids=lambda path: path.name.removesuffix(".json.gz"))
def test_recorded_trial_has_no_violation(path: Path) -> None:
    assert violations(replay(load(path))) == []


@pytest.mark.parametrize("product", PRODUCTS)
def test_recordings_include_working_and_failing_clusters(product: str) -> None:
    recordings = [load(path) for path in PATHS if path.name.startswith(product)]
    assert {recording["after"]["writable"] for recording in recordings} == {True, False}


def test_defragmentation_skips_a_disconnected_member() -> None:
    replayed = replay(load(RECORDINGS / "etcd-quota+port-blocked-13097.json.gz"))
    findings = replayed["answers"][1]["document"]["Findings"]
    [command] = [step["Command"] for finding in findings for step in finding["Steps"] if "defrag" in step["Command"]]
    assert command == "etcdctl defrag --endpoints=https://10.77.0.12:2379,https://10.77.0.13:2379"
