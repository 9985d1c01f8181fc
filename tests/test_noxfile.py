"""No test falls between the nox sessions, whichever markers it has and wherever it is."""

import json
import re
import runpy
import shlex
import shutil
import subprocess
import sys
import tomllib
from itertools import combinations
from unittest.mock import Mock, patch

import pytest

from tests.suites import TESTS

pytest_plugins = ["pytester"]
pytestmark = pytest.mark.integration

ROOT = TESTS.parent
SETTINGS = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["pytest"]["ini_options"]
MARKERS = [line.partition(":")[0] for line in SETTINGS["markers"]]
# A file in the quick suite, a file outside it, and a file in the directory that has a separate session
FILES = ("tests/raft/test_quick.py", "tests/other/test_other.py", "tests/trials/test_trial.py")
SOURCE = """
import pytest

@pytest.mark.parametrize("_", [
    pytest.param(None, id="+".join(names) or "unmarked", marks=[getattr(pytest.mark, name) for name in names])
    for names in {marker_sets}
])
def test(_): pass
"""


def commands(*selection):
    """Return the command and the environment of everything that some sessions run."""
    nox = (sys.executable, "-m", "nox", "--list", "--json", *selection)
    entries = json.loads(subprocess.run(nox, cwd=ROOT, capture_output=True, check=True).stdout)
    runs = []

    def record(*command, env=None, **_):
        runs.append((command, env))

    session = Mock(run=record, posargs=[], env={}, **{"virtualenv.location": "unused"})
    installer = subprocess.CompletedProcess([], 0, "unused")
    with pytest.MonkeyPatch.context() as monkeypatch, patch("subprocess.run", return_value=installer):
        monkeypatch.chdir(ROOT)
        monkeypatch.setattr("nox.session", lambda function=None, **_: function or (lambda function: function))
        noxfile = runpy.run_path("noxfile.py")
        for entry in entries:
            noxfile[entry["name"]](session, **entry["call_spec"])
    return runs


def pytest_arguments(*selection):
    """Yield the arguments of each pytest run in some sessions, except for repeats at a lower depth or without root."""
    for command, env in commands(*selection):
        programs = [word.rpartition("/")[2] for word in command]
        if "pytest" in programs and env["RAFTSIM_TEST_DEPTH"] != "default":
            yield command[programs.index("pytest") + 1 :]


@pytest.fixture
def select(pytester):
    """Return a function that lists the tests that pytest selects in a project with every pair of markers."""
    options = shlex.split(SETTINGS["addopts"])
    addopts = f"--disable-plugin-autoload -p xdist -p timeout -p suites -m '{options[options.index('-m') + 1]}'"
    settings = {"testpaths": "tests", "addopts": addopts, "filterwarnings": "error", "markers": "\n ".join(MARKERS)}
    pytester.makeini("\n".join(["[pytest]", *(f"{name} = {value}" for name, value in settings.items())]))
    marker_sets = [names for size in range(3) for names in combinations(MARKERS, size)]
    pytester.makepyfile(**dict.fromkeys(FILES, SOURCE.format(marker_sets=marker_sets)))
    shutil.copy(TESTS / "suites.py", "tests")
    pytester.syspathinsert("tests")

    def selected_by(arguments):
        without_plugins = shlex.split(re.sub(r"-p tests\.\S+", "", shlex.join(arguments)))
        try:
            run = pytester.inline_run("--collect-only", *without_plugins)
        except pytest.PytestConfigWarning:  # The session only runs specific files, which don't exist here.
            return []
        return [item.nodeid for call in run.getcalls("pytest_collection_finish") for item in call.session.items]

    return selected_by


def test_release_check_runs_every_test_that_is_not_exhaustive(select):
    required = set(select(["-m", "not exhaustive"]))
    assert len(required) > 100
    assert required - {test for run in pytest_arguments("--tags", "release") for test in select(run)} == set()


def test_merge_check_runs_each_of_our_own_tests_once(select):
    expected = select(["-m", "not (soak or browser or compiled or downloads or go or netns or products or tlc)"])
    assert "tests/other/test_other.py::test[integration+upgrade]" in expected
    assert sorted(test for run in pytest_arguments() for test in select(run)) == sorted(expected)


def test_only_the_release_check_measures_growth():
    benchmark = (("python", "-m", "benchmarks.growth"), None)
    assert benchmark in commands("--tags", "release")
    assert benchmark not in commands()


def test_covering_sessions_name_real_sessions_markers_and_files():
    table = tomllib.loads((ROOT / ".ci/covering_sessions.toml").read_text())
    nox = (sys.executable, "-m", "nox", "--list", "--json", "--tags", "release")
    sessions = {entry["name"] for entry in json.loads(subprocess.check_output(nox, cwd=ROOT))}
    lists = [table["always"], *table["markers"].values(), *(rule["sessions"] for rule in table["rules"])]
    assert {name for names in lists for name in names} == sessions
    assert set(table["markers"]) <= set(MARKERS)
    for rule in table["rules"]:
        for pattern in (*rule.get("paths", ()), *(f"raftsim/{name}" for name in rule.get("packages", ()))):
            assert any(ROOT.glob(pattern)), pattern
