"""`raftsim compile`: builds the compiled form of simulations."""

from __future__ import annotations

import shutil
import time
from contextlib import suppress

from raftsim.base.errors import Failure
from raftsim.bughunt.compare_builds import check_same_digests
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.compiled_form import builds_folder
from raftsim.cli.printing.progress import Progress
from raftsim.local_cluster.state_folder import unwritable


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
            check_same_digests(folder)
    except CannotBuild as problem:
        raise Failure(str(problem)) from None
    except OSError as error:
        raise Failure(unwritable(builds, error)) from None
    print(f"Compiled in {time.monotonic() - began:.0f} s: {folder}")
    return 0
