"""Traps that a scenario file can't express. Each is a function that runs a simulation with a seed.

A trap raises InvariantViolated if its mutant is injected, and passes otherwise. The other traps are in `../traps/`.
"""
