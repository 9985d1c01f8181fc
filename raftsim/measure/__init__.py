"""Measurements made with the simulator: published experiments, timeout advice, and comparisons with live servers."""
