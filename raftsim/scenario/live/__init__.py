"""Runs scenarios on real server processes."""
