"""Runs tests of tests/web/browser again in Firefox: the first minute, the lessons, the lectures and a rehearsal.

All of them take ten minutes there: `RAFTSIM_FIREFOX=1 pytest -m "" tests/web/browser`.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

BROWSER = Path(__file__).with_name("browser")
PYODIDE = Path(__file__).with_name("node_modules") / "pyodide"


@pytest.mark.timeout(1800)
@pytest.mark.skipif(shutil.which("firefox") is None, reason="no firefox on PATH")
@pytest.mark.parametrize("subjects", ["harness", "tour lecture site first_screen reload"])
def test_the_same_tests_pass_in_firefox(subjects: str, tmp_path: Path) -> None:
    """A process of its own starts new clusters: the tests kill servers of theirs."""
    files = [str(BROWSER / f"test_{subject}.py") for subject in subjects.split()]
    command = [sys.executable, "-m", "pytest", "-m", "", f"--basetemp={tmp_path}", "-p", "no:cacheprovider", *files]
    command += ["-rpfE", "--color=no"]
    environment = {**os.environ, "RAFTSIM_FIREFOX": "1", "PYTEST_ADDOPTS": ""}  # which could select fewer tests
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    passed = set(re.findall(r"^PASSED .*?test_(\w+)\.py::", done.stdout, re.MULTILINE))
    without_pyodide = set() if PYODIDE.is_dir() else {"site"}
    assert passed >= set(subjects.split()) - without_pyodide, done.stdout  # the code is 0 for skipped tests, too
