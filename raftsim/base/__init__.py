"""Utilities that any package may use. They import nothing else from raftsim."""
