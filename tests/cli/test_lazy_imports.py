"""Deferred imports change nothing but a command's speed."""

import json
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from tests.cli.terminal import COMMAND, environment

EAGER = (sys.executable, "-c", "import sys; from raftsim.cli.main import main; sys.exit(main())")
# Runs the entry point, and prints how many imports are deferred whenever FUNCTION is called.
COUNT_DEFERRED = """
import sys, types
from raftsim.__main__ import main

function = sys.argv.pop(1)

def count(frame, event, _):
    if event == "call" and frame.f_code.co_qualname == function:
        sys.setprofile(None)
        modules = [module for name, module in sys.modules.items() if name.startswith("raftsim")]
        values = [value for module in modules for value in vars(module).values()]
        print(sum(type(value) is types.LazyImportType for value in values), file=sys.stderr)

sys.setprofile(count)
sys.exit(main())
"""
USERS_SCENARIO = """
import atexit, gc, sys
lazy import this_module_is_missing

atexit.register(lambda: print(gc.get_freeze_count(), file=sys.stderr))  # Frozen objects are never finalized.

def scenario(c):
    c.wait_for_leader()
"""
RUN = ("run", "-do=put 3; crash leader; until leader one; remove follower", "-set=cluster.nodes=5", "-seed=3")


def run(*command, cwd):
    done = subprocess.run(command, cwd=cwd, env=environment(), capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done


def test_installed_command_is_the_entry_point():
    settings = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text())
    assert settings["project"]["scripts"] == {"raftsim": "raftsim.__main__:main"}


@pytest.mark.parametrize("tier", ["protocol", "agent"])
def test_runs_have_the_same_digest(tier, tmp_path):
    arguments = (*RUN, f"-tier={tier}", "-json")
    lazy, eager = (json.loads(run(*command, *arguments, cwd=tmp_path).stdout) for command in (COMMAND, EAGER))
    assert lazy["digest"]
    assert lazy["digest"] == eager["digest"]


@pytest.mark.parametrize("arguments", [("schema", "scenario"), ("list",)], ids=" ".join)
def test_catalogs_that_scan_modules_are_complete(arguments, tmp_path):
    assert run(*COMMAND, *arguments, cwd=tmp_path).stdout == run(*EAGER, *arguments, cwd=tmp_path).stdout


@pytest.mark.parametrize(
    ("function", "arguments", "is_deferring"),
    [
        ("run_simulated", RUN, True),
        ("_patch_functions", (*RUN, "-tier=agent"), False),
        ("prepare_process", ("agent", "-help"), False),
        ("prepare_process", ("ui", "-help"), False),
        ("prepare_process", ("var", "lock", "-help"), False),
        ("prepare_process", ("cluster", "logs", "--follow=true", "-help"), False),
        ("prepare_process", ("cluster", "logs", "-help"), True),
    ],
    ids=["simulator", "virtual time", "server", "ui", "lock", "followed logs", "logs"],
)
def test_nothing_is_deferred_in_virtual_time_or_in_a_long_command(function, arguments, is_deferring, tmp_path):
    done = run(sys.executable, "-c", COUNT_DEFERRED, function, *arguments, cwd=tmp_path)
    assert (int(done.stderr) > 0) == is_deferring


def test_users_code_keeps_its_lazy_imports_and_its_finalizers(tmp_path):
    (tmp_path / "mine.py").write_text(USERS_SCENARIO)
    assert run(*COMMAND, "run", "mine.py", "-seed=1", cwd=tmp_path).stderr == "0\n"
