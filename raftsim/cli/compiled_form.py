"""Chooses between the compiled build and pure Python for this process, and reports the choice in `raftsim version`."""

import sys
from pathlib import Path

from raftsim.compiled.import_hook import existing_build, use_compiled
from raftsim.local_cluster.state_dir import state_dir


def builds_directory() -> Path:
    return state_dir() / "compiled"


def use_compiled_build() -> None:
    """Use the compiled build in this process, if `raftsim compile` has built one from the current sources.

    Call this before anything imports the simulator.
    """
    try:
        use_compiled(builds_directory())
    except ImportError as error:
        print(f"==> Can't load the compiled build ({error}). Run 'raftsim compile' to rebuild it.", file=sys.stderr)


def active_build() -> str:
    """Return which build simulations use: "compiled" or "pure Python"."""
    return "compiled" if existing_build(builds_directory()) else "pure Python"


def dask_setup(_worker: object) -> None:
    """Enable the compiled build on a Dask worker.

    Start the worker with `dask worker --preload raftsim.cli.compiled_form`. Dask calls this function when the worker
    starts, before any job imports the simulator.
    """
    use_compiled_build()
