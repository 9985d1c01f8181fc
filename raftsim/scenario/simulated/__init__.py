"""Runs scenarios on simulated servers."""
