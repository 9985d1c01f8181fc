"""Property tests work with the oldest Hypothesis that we declare, and with one that has renamed a private name."""

import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import hypothesis
import pytest

from raftsim.testing import ClusterStateMachine
from raftsim.testing.hypothesis_versions import MINIMUM

ROOT = Path(__file__).parents[2]
MINIMUM_TEXT = ".".join(map(str, MINIMUM))


@pytest.fixture
def packages(tmp_path):
    """A directory whose Hypothesis replaces the installed one in `run_properties`."""
    return tmp_path / "packages"


def install(version, packages):
    pip = [uv, "pip"] if (uv := shutil.which("uv")) else [sys.executable, "-m", "pip"]
    subprocess.run([*pip, "install", "-q", "--target", packages, f"hypothesis=={version}"], check=True)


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


def test_older_version_gets_a_clear_error(monkeypatch):
    monkeypatch.setattr(hypothesis, "__version_info__", (6, 4, 3))
    monkeypatch.setattr(hypothesis, "__version__", "6.4.3")
    with pytest.raises(ImportError, match=rf"Hypothesis {MINIMUM_TEXT} or later, but 6\.4\.3"):
        type("Plain", (ClusterStateMachine,), {})


@pytest.mark.downloads
@pytest.mark.parametrize("version", [f"{MINIMUM_TEXT}.0", "6.122.7"])  # The second registers its backends elsewhere.
def test_old_version(packages, version):
    install(version, packages)
    output = run_properties(packages, "test_mine.py")
    assert "4 passed" in output
    assert f"note: with Hypothesis {version}, many examples are variations" in output


@pytest.mark.downloads
def test_strategies_work_below_the_minimum(packages):
    install("5.0.1", packages)
    program = """
from hypothesis import given, settings
from raftsim.testing import clusters, faults

@settings(max_examples=2, deadline=None)
@given(clusters(), faults(3))
def check(cluster, steps):
    for step in steps:
        cluster.fault(step)
    cluster.repair()

check()
"""
    environment = os.environ | {"PYTHONPATH": str(packages)}
    subprocess.run([sys.executable, "-c", program], cwd=packages.parent, env=environment, check=True)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "note"),
    [
        ("AVAILABLE_PROVIDERS", "many examples are variations"),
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
