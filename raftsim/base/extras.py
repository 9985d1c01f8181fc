"""Explain how to install an optional dependency into the environment that raftsim is running in.

raftsim isn't on a package index, so a hint must never ask an installer for `raftsim[extra]`. That name could belong to
someone else.
"""

from __future__ import annotations

import json
import shlex
import shutil
import subprocess
import sys
from importlib import metadata
from importlib.util import find_spec
from pathlib import Path
from typing import Final

from raftsim.base import system

REQUIREMENTS: Final = {"compiled": "mypy[mypyc]>=2.5", "dask": "distributed>=2024.1", "tls": "cryptography>=46"}
_UV_CACHE_DIRECTORIES: Final = ("archive-v", "builds-v", "environments-v")


def install_hint(extra: str) -> str:
    """Return a sentence about how to get the extra's dependency, followed by the command on its own line."""
    requirement = REQUIREMENTS[extra]
    environment = Path(sys.prefix)
    if environment.parent.name.startswith(_UV_CACHE_DIRECTORIES) and (source := _source()):
        # uvx can discard its environment at any time, so the dependency has to be part of the command.
        command = _shell("uvx", "--with", requirement, "--from", source, "raftsim", *sys.argv[1:])
        return f"To include it, run:\n    {command}"
    return f"To install it, run:\n    {_install_command(requirement, environment)}"


def _install_command(requirement: str, environment: Path) -> str:
    if (environment / "pipx_metadata.json").exists() and environment.parent.name == "venvs" and shutil.which("pipx"):
        return _shell("pipx", "inject", environment.name, requirement)
    pip_install = _shell(sys.executable, "-m", "pip", "install", requirement)
    if find_spec("pip"):
        return pip_install
    if shutil.which("uv"):
        return _shell("uv", "pip", "install", "--python", sys.executable, requirement)
    return f"{_shell(sys.executable, '-m', 'ensurepip')} && {pip_install}"


def _source() -> str:
    """Return the path or URL that raftsim was installed from (PEP 610), or "" if it's unknown."""
    try:
        origin = json.loads(metadata.distribution("raftsim").read_text("direct_url.json") or "{}")
    except (metadata.PackageNotFoundError, ValueError):
        return ""
    url: str = origin.get("url", "")
    if vcs := origin.get("vcs_info"):
        return f"{vcs['vcs']}+{url}@{vcs['commit_id']}"
    return url


def _shell(*words: str) -> str:
    if system.IS_WINDOWS:  # `list2cmdline` doesn't quote the ">" in a requirement, which would redirect the output
        return " ".join(f'"{word}"' if ">" in word else subprocess.list2cmdline([word]) for word in words)
    return shlex.join(words)
