"""Property tests reject an old Hypothesis, and work with one that has renamed a private name."""

import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import hypothesis
import pytest

from raftsim.testing.hypothesis_versions import MINIMUM

ROOT = Path(__file__).parents[2]
MINIMUM_TEXT = ".".join(map(str, MINIMUM))


@pytest.fixture
def packages(tmp_path):
    """A directory whose Hypothesis replaces the installed one in `run_properties`."""
    return tmp_path / "packages"


def run_properties(packages, *options):
    """Return pytest's output, once the tests have passed."""
    shutil.copy(Path(__file__).with_name("user_properties.py"), packages.parent / "test_mine.py")
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "--disable-plugin-autoload", "-p", "raftsim.pytest_plugin", *options],
        cwd=packages.parent,
        env=os.environ | {"PYTHONPATH": str(packages)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_minimum_is_declared():
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    assert f"hypothesis>={MINIMUM_TEXT}" in project["optional-dependencies"]["testing"]
    assert f"Hypothesis {MINIMUM_TEXT} or later" in (ROOT / "docs/reference/test-fixtures.md").read_text()


@pytest.mark.parametrize("name", ["ClusterStateMachine", "clusters"])
def test_older_version_gets_a_clear_error(name):
    program = f"""
import hypothesis
hypothesis.__version_info__, hypothesis.__version__ = (6, 4, 3), "6.4.3"
from raftsim.testing import {name}
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert f"Hypothesis {MINIMUM_TEXT} or later, but 6.4.3 is installed" in done.stderr


@pytest.mark.soak
@pytest.mark.parametrize(
    ("name", "note"),
    [
        ("INVARIANT_MARKER", "misspelled settings and hooks aren't detected"),
        ("_initialize_rules_to_run", "your rules are counted as built-in"),
        ("cleanup", "nothing is counted"),
        ("StopTest", ""),
    ],
)
def test_renamed_private_name_only_costs_a_feature(packages, name, note):
    copy = shutil.copytree(Path(hypothesis.__file__).parent, packages / "hypothesis")
    sources = [path for path in copy.rglob("*.py") if name.encode() in path.read_bytes()]
    assert sources
    for path in sources:
        path.write_bytes(re.sub(rf"(?<![\w\"]){name}\b".encode(), f"{name}_renamed".encode(), path.read_bytes()))
    output = run_properties(packages, "test_mine.py")
    assert "4 passed" in output
    assert (f"note: with Hypothesis {hypothesis.__version__}, {note}" in output) == bool(note)
    assert "never ran" not in output
