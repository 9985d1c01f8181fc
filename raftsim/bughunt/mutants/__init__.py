"""Mutants: known bugs of Raft implementations, each injected into a copy of this package.

`mutant.py` defines a mutant, `catalogue.py` lists them all, and `run_with_mutant.py` runs one. The other modules
contain the mutants, by subject. Each mutant has a bug number such as B44, which comments throughout raftsim cite. To
look one up, run `raftsim mutants -list`.

Each mutant also has a trap: a run in which a checker reports the bug, and which passes without it. A trap is a scenario
file in `traps/` or a function in `trap_functions/`.
"""
