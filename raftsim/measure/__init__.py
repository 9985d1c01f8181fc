"""Measurements in the simulator: published experiments, timeout advice, and fidelity to real servers."""
