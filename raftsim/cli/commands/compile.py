"""`raftsim compile`: builds the compiled form of simulations."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import time
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from raftsim.base.errors import Failure
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.printing.tables import Progress
from raftsim.cli.runs.compiled_form import builds_folder
from raftsim.local_cluster.server_starters import RUN_MODULE
from raftsim.local_cluster.state_folder import unwritable

COMPARED: Final = ("leader-crash", "power-cut", "delayed-append", "snapshot-interrupted")  # scenarios


@command(
    "compile",
    ("Make simulations faster", "pip install 'raftsim[compiled]' && raftsim compile"),
    ("See which form they have", "raftsim version"),
    ("Return to the sources", "raftsim compile -remove"),
)
@option("remove", help="Delete the compiled form.")
def compile_(*, remove: bool) -> int:
    """Compile the simulator, which makes it several times as fast.

    'run', 'sweep', 'shrink', 'explore' and 'mutants -search' use the compiled form from then on, with the same results.
    It belongs to the installed version: after an update, compile again. Servers never use it, nor do runs with a
    planted bug, nor scenarios that are Python programs.

    This needs mypyc and a C compiler, and takes a few minutes.

    The exit code is 0 when the compiled form is there, 1 when it cannot be built.
    """
    from raftsim.compiled.build import CannotBuild, build
    from raftsim.compiled.import_hook import use_compiled

    builds = builds_folder()
    if remove:
        shutil.rmtree(builds, ignore_errors=True)
        print("Simulations run from the sources.")
        return 0
    with suppress(ImportError):  # it is damaged, so build it again
        if use_compiled(builds):
            print("The compiled form is there already.")
            return 0
    began = time.monotonic()
    try:
        with Progress() as progress:
            folder = build(builds, progress.show)
            progress.show("comparing results")
            _check(folder)
    except CannotBuild as problem:
        raise Failure(str(problem)) from None
    except OSError as error:
        raise Failure(unwritable(builds, error)) from None
    print(f"Compiled in {time.monotonic() - began:.0f} s: {folder}")
    return 0


def _check(folder: Path) -> None:
    """Play some scenarios in both forms. Deletes the compiled one and raises Failure if the digests differ."""
    command = [*RUN_MODULE, "raftsim", "run", *COMPARED, "-seed=1", "-json"]
    with TemporaryDirectory(prefix="raftsim-") as empty:
        runs = [
            subprocess.run(command, env={**os.environ, **home}, capture_output=True, text=True, check=False)
            for home in ({}, {"RAFTSIM_HOME": empty})
        ]
    compiled, pure = ([json.loads(line)["digest"] for line in done.stdout.splitlines()] for done in runs)
    if compiled != pure:
        shutil.rmtree(folder)
        error = runs[0].stderr.strip().splitlines()[-1:] or ["its digests differ"]
        raise Failure(f"the compiled form does not work as the sources do, and was deleted: {error[0]}")
