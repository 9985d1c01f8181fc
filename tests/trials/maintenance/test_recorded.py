"""Replay recorded trials: run `twin` and `plan` on the saved output, and grade them against the saved measurements."""

import json
import os
from pathlib import Path

import pytest

from tests.trials.maintenance.grader import crashes, false_safe, real_outcome, twin_errors
from tests.trials.maintenance.prediction import MODEL_FILE, User
from tests.trials.maintenance.steps import Step

pytestmark = pytest.mark.integration

RECORDS = sorted((Path(__file__).parent / "recorded").glob("*.json"))


def test_records_include_safe_and_unsafe_plans() -> None:
    assert {real_outcome(json.loads(path.read_text())) for path in RECORDS} >= {"safe", "no-fault-tolerance"}


@pytest.mark.parametrize("path", RECORDS, ids=lambda path: path.stem)
@pytest.mark.sampled(3)
def test_recorded_trial(path: Path, tmp_path: Path) -> None:
    recorded = json.loads(path.read_text())
    user = User(tmp_path, {**os.environ, "RAFTSIM_HOME": str(tmp_path)}, recorded["servers"], recorded.get("contact"))
    twin = user.twin(recorded["files"])
    steps = [Step.from_json(step) for step in recorded["steps"]]
    plan = user.plan(twin, recorded["case"]["zones"], steps, ["-seeds=1"])

    replayed = recorded | {"twin": twin, "plan": plan}
    assert twin_errors(replayed) + false_safe(replayed) + crashes(replayed) == []

    # A member list doesn't show which servers are up. Once the user supplies that, the outcome must be exact.
    if plan["outcome"] == "unknown" and not recorded["case"]["dead"]:
        model = tmp_path / MODEL_FILE
        model.write_text(model.read_text().replace("up: unknown", "up: true"))
        plan = user.plan(twin, recorded["case"]["zones"], steps, ["-seeds=1"])
    assert plan["outcome"] == real_outcome(recorded), plan["report"].get("verdict")
