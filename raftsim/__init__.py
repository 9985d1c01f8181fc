"""raftsim: a Raft cluster you can break on purpose."""

import sys

from raftsim.moved_modules import MOVED, MovedModules

__version__ = "0.7.0.dev2"

if __name__ == "raftsim":  # skip this in copies of the package (bughunt/mutants/run_with_mutant.py)
    sys.meta_path.append(MovedModules(MOVED))
