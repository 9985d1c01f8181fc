"""Explain how to install an optional dependency into the environment that raftsim is running in.

raftsim isn't on a package index, so a hint must never ask an installer for `raftsim[extra]`. That name could belong to
someone else.
"""

import json
import os
import platform
import shlex
import shutil
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path
from typing import Final

from raftsim.base import system

_IS_INTEL_MAC: Final = sys.platform == "darwin" and platform.machine() == "x86_64"
REQUIREMENTS: Final = {
    "compiled": "mypy[mypyc]>=2.5",
    "dask": "distributed>=2026.11",
    "tls": "cryptography>=48,<49" if _IS_INTEL_MAC else "cryptography>=51",
}
_UV_CACHE_DIRECTORIES: Final = ("archive-v", "builds-v", "environments-v")


def install_hint(extra: str) -> str:
    """Return a sentence about how to get the extra's dependency, followed by the command on its own line."""
    requirement = REQUIREMENTS[extra]
    if uvx := _uvx_with(requirement):
        return f"To include it, run:\n    {_shell(*uvx, *sys.argv[1:])}"
    return f"To install it, run:\n    {_install_command(requirement, Path(sys.prefix))}"


def setup_commands(extra: str, subcommand: str, *, is_installed: bool) -> list[str]:
    """Return the shell commands that run a subcommand with the extra, so that the current command can benefit."""
    requirement = REQUIREMENTS[extra]
    if uvx := _uvx_with(requirement):
        return [_shell(*uvx, subcommand), _shell(*uvx, *sys.argv[1:])]
    install = [] if is_installed else [_install_command(requirement, Path(sys.prefix))]
    return [*install, _shell(*_own_command(), subcommand)]


def _uvx_with(requirement: str) -> tuple[str, ...]:
    """Return the uvx command that runs raftsim with a requirement, or () unless uvx started this process.

    uvx can discard its environment at any time, so the requirement has to be part of every command.
    """
    if Path(sys.prefix).parent.name.startswith(_UV_CACHE_DIRECTORIES) and (source := _source()):
        return "uvx", "--with", requirement, "--from", source, "raftsim"
    return ()


def _own_command() -> tuple[str, ...]:
    """Return the command that runs this installation of raftsim, which may not be the one on the PATH."""
    on_path = shutil.which("raftsim")
    is_temporary_path = "UV" in os.environ  # `uv run` adds the environment to the PATH of this process only
    if on_path and not is_temporary_path and Path(on_path).resolve().is_relative_to(Path(sys.prefix).resolve()):
        return ("raftsim",)
    return sys.executable, "-m", "raftsim"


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
    from importlib import metadata  # noqa: PLC0415 - only for a hint under uvx

    try:
        origin = json.loads(metadata.distribution("raftsim").read_text("direct_url.json") or "{}")
    except metadata.PackageNotFoundError, ValueError:
        return ""
    url: str = origin.get("url", "")
    if vcs := origin.get("vcs_info"):
        return f"{vcs['vcs']}+{url}@{vcs['commit_id']}"
    return url


def _shell(*words: str) -> str:
    if system.IS_WINDOWS:  # `list2cmdline` doesn't quote the ">" in a requirement, which would redirect the output
        return " ".join(f'"{word}"' if ">" in word else subprocess.list2cmdline([word]) for word in words)
    return shlex.join(words)
