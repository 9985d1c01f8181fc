"""Locate the `scenarios` and `docs` directories that are installed with raftsim."""

from pathlib import Path


def bundled_directory(name: str) -> Path:
    """Return the path of a bundled directory, which is inside the installed package or next to it in a checkout."""
    package = Path(__file__).parents[1]
    installed = package / "data" / name
    return installed if installed.is_dir() else package.parent / name
