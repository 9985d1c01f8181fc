"""Chooses between the compiled build and pure Python for this process, and reports the choice in `raftsim version`."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from raftsim import __version__

_PROGRAM: Final = ".py"
_BUILD_S: Final = 120.0  # roughly how long `raftsim compile` takes on two cores
_ESTIMATE_AFTER_S: Final = 10.0  # before this, starting the workers distorts a sweep's rate


def builds_folder() -> Path:
    from raftsim.local_cluster.state_dir import state_dir

    return state_dir() / "compiled"


def use_compiled_form(scenarios: Sequence[str] = (), mutant: str = "") -> bool:
    """Use the compiled build in this process, if `raftsim compile` has built one from the current sources.

    Returns whether running `raftsim compile` would speed up the current command.

    Call this before anything imports the simulator. The compiled build isn't used for Python scenarios, which can
    extend or replace any class, or for mutants, which replace functions. Compiled modules don't allow either.
    """
    if mutant or any(name.endswith(_PROGRAM) for name in scenarios):
        return False
    from raftsim.compiled.import_hook import use_compiled

    try:
        return not use_compiled(builds_folder())
    except ImportError as error:
        print(f"==> Can't load the compiled build ({error}). Run 'raftsim compile' to rebuild it.", file=sys.stderr)
        return False


def compile_hint(elapsed_s: float, seeds_left: int, seeds_per_s: float) -> str:
    """Return how to compile the simulator if the rest of a sweep would take longer than that, or else ""."""
    if elapsed_s < _ESTIMATE_AFTER_S or not 0 < seeds_per_s * _BUILD_S < seeds_left:
        return ""
    from raftsim.base import extras, system
    from raftsim.compiled.build import has_mypyc

    if system.IS_WINDOWS:
        return ""
    minutes = seeds_left / seeds_per_s / 60
    advice = f"this sweep has about {minutes:,.0f} minutes left. To make simulations several times faster, run:"
    return "\n    ".join([advice, *extras.setup_commands("compiled", "compile", is_installed=has_mypyc())])


def simulation_form() -> str:
    """Return which build simulations use: "compiled" or "pure Python"."""
    builds = builds_folder()
    if not builds.is_dir():
        return "pure Python"
    from raftsim.compiled.import_hook import existing_build

    return "compiled" if existing_build(builds) else "pure Python"


def print_version() -> None:
    print(f"raftsim v{__version__}", flush=True)
    # Use stderr, because scripts compare stdout with a version string.
    print(f"Simulations: {simulation_form()}", file=sys.stderr)


def dask_setup(_worker: object) -> None:
    """Enable the compiled build on a Dask worker.

    Start the worker with `dask worker --preload raftsim.cli.compiled_form`. Dask calls this function when the worker
    starts, before any job imports the simulator.
    """
    use_compiled_form()
