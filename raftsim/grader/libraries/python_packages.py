"""Resolve and fetch a Python library with pip or uv. It goes into the build cache, not into raftsim's environment."""

import os
import re
import shlex
import shutil
import subprocess
import sys
import textwrap
from importlib import metadata
from importlib.util import find_spec
from pathlib import Path
from typing import Final

from raftsim.grader.libraries.catalog import PythonAdapter
from raftsim.grader.libraries.forks import python_package, source_files
from raftsim.grader.libraries.pinned import PinnedLibrary, ToolUnavailable
from raftsim.grader.libraries.versions import LATEST
from raftsim.grader.loading.implementation import BadImplementation

_QUOTED_LINES: Final = 3
# When pip can't reach its index, it may report only that the project has no versions.
_NETWORK_ERROR: Final = re.compile(r"Retrying \(|from versions: none|Failed to fetch|[Nn]etwork|error sending request")
_NO_SUCH_VERSION: Final = re.compile(r"No matching distribution|No solution found|Invalid requirement|Failed to parse")


def install(name: str, adapter: PythonAdapter, version: str, output: Path) -> PinnedLibrary:
    """Install a release or `LATEST` into the directory `output`, and return the exact version."""
    requirement = adapter.project if version == LATEST else f"{adapter.project}=={version}"
    command = [*_installer(name), "--quiet", "--no-deps", "--target", str(output), requirement]
    environment = {**os.environ, "PIP_USER": "0", "PIP_REQUIRE_VIRTUALENV": "0", "PIP_ROOT_USER_ACTION": "ignore"}
    result = subprocess.run(
        command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, errors="replace", check=False
    )
    installed = next(iter(metadata.distributions(path=[str(output)])), None)
    if result.returncode or installed is None:
        raise _install_error(name, version, result.stderr)
    return PinnedLibrary(name, installed.version)


def build(pinned: PinnedLibrary, adapter: PythonAdapter, output: Path) -> Path:
    """Put the library's package in `output`, and return its relative path.

    A fork is copied, because importing it in place would write bytecode to it.
    """
    package = python_package(Path(pinned.fork), adapter) if pinned.fork else None
    if package is None:
        install(pinned.name, adapter, pinned.version, output)
        return Path(adapter.package)
    for file in source_files(package):
        copy = output / adapter.package / file.relative_to(package)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, copy)
    return Path(adapter.package)


def _installer(name: str) -> list[str]:
    if find_spec("pip"):
        return [sys.executable, "-m", "pip", "install", "--disable-pip-version-check", "--no-input", "--retries=1"]
    if uv := shutil.which("uv"):
        return [uv, "pip", "install", "--python", sys.executable]
    raise ToolUnavailable(
        f"-library needs pip or uv to download {name}, but neither was found. To install pip, run:\n"
        f"    {shlex.quote(sys.executable)} -m ensurepip"
    )


def _install_error(name: str, version: str, errors: str) -> BadImplementation:
    details = textwrap.indent("\n".join(errors.strip().splitlines()[-_QUOTED_LINES:]), "    ")
    if _NETWORK_ERROR.search(errors):
        return ToolUnavailable(
            f"can't download {name}@{version}:\n{details}\n"
            "The first run of each version needs a network connection. Check your connection and your package index."
        )
    if _NO_SUCH_VERSION.search(errors):
        return BadImplementation(f"-library: version {version!r} of {name} not found:\n{details}")
    return BadImplementation(f"can't install {name}@{version}:\n{details}")
