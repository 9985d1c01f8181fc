"""`raftsim version` reports which build runs simulations. Importing a module never selects the build."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim import __version__
from tests.cli.terminal import run

IMPORTS = """
import importlib, pkgutil, raftsim.cli
from raftsim.compiled import import_hook
chosen = []
import_hook.use_compiled = chosen.append
for module in pkgutil.walk_packages(raftsim.cli.__path__, "raftsim.cli."):
    importlib.import_module(module.name)
print(chosen)
"""


def test_imports_do_not_select_the_compiled_build() -> None:
    found = subprocess.run([sys.executable, "-c", IMPORTS], capture_output=True, text=True, check=True)
    assert found.stdout == "[]\n"


@pytest.mark.parametrize("args", [["version"], ["-v"], ["-version"], ["--version"]])
def test_version(args: list[str], tmp_path: Path) -> None:
    assert run(*args, RAFTSIM_HOME=str(tmp_path)) == (0, f"raftsim v{__version__}\n", "Simulations: pure Python\n")


@pytest.mark.parametrize("flag", ["-json", "--json"])
def test_version_as_json(flag: str, tmp_path: Path) -> None:
    found = json.loads(run("version", flag, RAFTSIM_HOME=str(tmp_path)).out)
    assert found == {"Version": __version__, "Simulations": "pure Python"}
