"""Finds the other supported Python versions on this machine and runs programs with them."""

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from functools import cache
from importlib.util import find_spec
from pathlib import Path

from raftsim.virtual.cpython_internals import CHECKED_VERSIONS

PYODIDE = "3.14"  # the version that runs the simulator on a static site
SUPPORTED = (PYODIDE, *CHECKED_VERSIONS)
ROOT = Path(__file__).parents[1]


@cache
def others() -> dict[str, str]:
    """Map each version, such as "3.14", to its interpreter's path, omitting the running version."""
    here = ".".join(map(str, sys.version_info[:2]))
    found = {version: next(filter(None, map(_works, _places(version))), None) for version in SUPPORTED}
    return {version: path for version, path in found.items() if path is not None and version != here}


def _places(version: str) -> Iterator[str]:
    """Candidates from the PATH, pyenv and uv.

    A pyenv shim on the PATH fails for versions that pyenv hasn't selected, so this also searches pyenv's directory.
    """
    if path := shutil.which(f"python{version}"):
        yield path
    pyenv = Path(os.environ.get("PYENV_ROOT", Path.home() / ".pyenv"))
    yield from (str(path) for path in sorted(pyenv.glob(f"versions/{version}.*/bin/python")))
    if uv := shutil.which("uv"):
        done = subprocess.run(
            [uv, "python", "find", "--no-python-downloads", version], capture_output=True, text=True, check=False
        )
        yield from done.stdout.split()


def _works(path: str) -> str | None:
    done = subprocess.run([path, "-c", "pass"], capture_output=True, check=False)
    return path if done.returncode == 0 else None


def lines(path: str, program: str, hash_seed: str) -> tuple[list[str], str]:
    """Run `program` with the interpreter `path`. Returns the lines of its stdout, and the last line of its stderr.

    The program can import this project and the packages installed next to msgpack, if they are pure Python.
    """
    msgpack = find_spec("msgpack")
    assert msgpack is not None
    assert msgpack.origin is not None
    shared = str(Path(msgpack.origin).parents[1])
    env = {**os.environ, "PYTHONHASHSEED": hash_seed, "PYTHONPATH": os.pathsep.join([str(ROOT), shared])}
    done = subprocess.run([path, "-c", program], env=env, capture_output=True, text=True, check=False, cwd=ROOT)
    return done.stdout.splitlines(), "".join(done.stderr.splitlines()[-1:])
