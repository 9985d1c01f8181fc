"""CI skips an extra stage only for lack of time, says so, and never hides a failure."""

import shutil
import subprocess
from pathlib import Path

import pytest

FUNCTIONS = Path(__file__).parents[1] / ".ci" / "extra-stages"
LONG_THEN_SHORT = "extra_stage long 500 echo ran long; extra_stage short 100 echo ran short"

pytestmark = pytest.mark.linux


def run(stages, **variables):
    script = f'source "$0"; quick_s=1000; {stages}; report_skipped_stages'
    command = [shutil.which("bash"), "-euo", "pipefail", "-c", script, FUNCTIONS]
    return subprocess.run(command, env=variables, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("variables", [{}, {"CI": "true", "RAFTSIM_CI_MINUTES": "0"}])
def test_every_stage_runs_without_a_budget(variables):
    assert run(LONG_THEN_SHORT, **variables).stdout == "ran long\nran short\n"


def test_a_stage_that_does_not_fit_is_reported():
    result = run(LONG_THEN_SHORT, CI="true")
    assert result.returncode == 0
    assert result.stdout.startswith("ran short\nNOT CHECKED")
    assert "\n  long\n" in result.stdout


def test_a_failure_inside_a_stage_fails_the_run():
    assert run("steps() { false; true; }; extra_stage broken 100 steps", CI="true").returncode == 1


def test_the_virtual_time_tests_are_not_an_extra_stage():
    mandatory_part, _ = FUNCTIONS.with_name("run").read_text().split("source .ci/extra-stages")
    assert ".ci/virtual-time" in mandatory_part.splitlines()
