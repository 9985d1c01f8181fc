"""Finds the folders `scenarios` and `docs`, which are installed with raftsim."""

from __future__ import annotations

from pathlib import Path


def shipped(folder: str) -> Path:
    """The path of a folder: inside the installed package, or beside the package in a checkout."""
    package = Path(__file__).parents[1]
    installed = package / "data" / folder
    return installed if installed.is_dir() else package.parent / folder
