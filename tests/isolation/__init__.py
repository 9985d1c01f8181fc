"""Keeps the tests away from everything else on the machine, and checks that they stay away."""
