"""Mutants: known bugs of Raft implementations, each planted into a copy of this package.

Each mutant has a trap: a scenario file or a function that runs a simulation in which a checker reports the bug. Without
the bug the trap passes.
"""
