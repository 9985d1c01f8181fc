"""Chooses between the compiled build and pure Python for this process, and reports the choice in `raftsim version`."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from raftsim import __version__

_PROGRAM: Final = ".py"


def builds_folder() -> Path:
    from raftsim.local_cluster.state_folder import state_folder

    return state_folder() / "compiled"


def use_compiled_form(scenarios: Sequence[str] = (), mutant: str = "") -> bool:
    """Simulate with the compiled form in this process, if `raftsim compile` has built it from the present sources.

    Returns whether that command would make this one faster.

    Call this before anything imports the simulator. A scenario that is a program may extend or replace any class, and
    a planted bug replaces functions. Compiled modules allow neither.
    """
    if mutant or any(name.endswith(_PROGRAM) for name in scenarios):
        return False
    from raftsim.compiled.import_hook import use_compiled

    try:
        return not use_compiled(builds_folder())
    except ImportError as error:
        print(f"==> The compiled form cannot be loaded ({error}); 'raftsim compile' builds it again", file=sys.stderr)
        return False


def simulation_form() -> str:
    """The form in which commands simulate: compiled, or pure Python."""
    builds = builds_folder()
    if not builds.is_dir():
        return "pure Python"
    from raftsim.compiled.import_hook import existing_build

    return "compiled" if existing_build(builds) else "pure Python"


def print_version() -> None:
    print(f"raftsim v{__version__}", flush=True)
    print(f"Simulations: {simulation_form()}", file=sys.stderr)  # scripts compare the output with a version


def dask_setup(_worker: object) -> None:
    """Let a worker of a Dask cluster use the compiled form: `dask worker --preload raftsim.cli.compiled_form`.

    Dask calls this at the start of the worker, before a job imports the simulator.
    """
    use_compiled_form()
