"""Run scenarios on simulated servers."""
