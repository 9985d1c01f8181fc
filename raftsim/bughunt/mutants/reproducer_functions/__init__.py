"""Reproducers that can't be written as scenario files.

Each is a function that takes a seed and runs a simulation. It raises InvariantViolated if its mutant is injected, and
passes otherwise. The other reproducers are in `../reproducers/`.
"""
