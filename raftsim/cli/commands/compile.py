"""`raftsim compile`: creates the compiled build of the simulator."""

import shutil
import time
from contextlib import suppress

from raftsim.base.errors import Failure
from raftsim.bughunt.compare_builds import check_same_digests
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.cli.compiled_form import builds_directory
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.terminal import show
from raftsim.compiled.build import CannotBuild, build, is_profile_guided
from raftsim.compiled.import_hook import use_compiled
from raftsim.local_cluster.state_dir import unwritable


@command(
    "compile",
    ("Speed up simulations", "raftsim compile"),
    ("Check whether the compiled build is in use", "raftsim version"),
    ("Switch back to pure Python", "raftsim compile -remove"),
)
@option("pgo", help="Use profile-guided optimization, which is faster but takes much longer to build. Requires GCC.")
@option("remove", help="Delete the compiled build.")
def compile_(*, pgo: bool, remove: bool) -> int:
    """Compile the simulator to make long searches faster.

    After you compile, 'run', 'sweep', 'shrink', 'explore', and 'mutants -search' use the compiled build and
    produce the same results as before. The build is tied to the installed version of raftsim, so recompile after you
    upgrade. It's never used for live servers, runs with a mutant, or scenarios written in Python.

    Compiling can take a few minutes, and requires mypyc and a C compiler. If either is missing, this command shows how
    to install it.

    The exit code is 0 if the compiled build is ready and 1 if the build fails.
    """
    builds = builds_directory()
    if remove:
        shutil.rmtree(builds, ignore_errors=True)
        print("Simulations will run in pure Python.")
        return 0
    with suppress(ImportError):  # A build that fails to import is corrupt, so rebuild it.
        if (not pgo or is_profile_guided(builds)) and use_compiled(builds):
            print("The compiled build is already up to date.")
            return 0
    start = time.monotonic()
    try:
        with Progress() as progress:
            directory = build(builds, progress.show, profile_guided=pgo)
            progress.show("comparing results")
            check_same_digests(directory)
    except CannotBuild as problem:
        raise Failure(str(problem)) from None
    except OSError as error:
        raise Failure(unwritable(builds, error)) from None
    show(f"Compiled in {time.monotonic() - start:.0f} s: {directory}")
    return 0
