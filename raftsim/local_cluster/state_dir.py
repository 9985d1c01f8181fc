"""Locate persistent clusters, which are stored in `$RAFTSIM_HOME/clusters/NAME`.

RAFTSIM_HOME defaults to `~/.local/state/raftsim`.
"""

from __future__ import annotations

import os
import re
from pathlib import Path

from raftsim.local_cluster.errors import ClusterError, NoCluster

DEFAULT_NAME = "default"
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}")


def cluster_dir(name: str) -> Path:
    """Return the directory for the cluster `name`, which may not exist. Raises ClusterError if the name is invalid."""
    if not _NAME.fullmatch(name):
        raise ClusterError(f"invalid cluster name {name!r}: use letters, digits, '.', '_', and '-'")
    return _clusters() / name


def existing_cluster(name: str | None) -> Path:
    """Return the directory of an existing cluster, or raise ClusterError.

    If `name` is None, use the only cluster if there's just one, and `default` otherwise.
    """
    names = cluster_names()
    if name is None:
        name = only_cluster() or DEFAULT_NAME
    directory = cluster_dir(name)
    if name in names:
        return directory
    others = f" (existing clusters: {', '.join(names)})" if names else ""
    raise NoCluster(f"cluster {name!r} not found{others}. To start it, run 'raftsim cluster start -name={name}'")


def only_cluster() -> str | None:
    """Return the cluster's name if there's exactly one cluster, or None otherwise."""
    names = cluster_names()
    return names[0] if len(names) == 1 else None


def cluster_names() -> list[str]:
    """Return the sorted names of all clusters."""
    try:
        return sorted(path.name for path in _clusters().iterdir() if _NAME.fullmatch(path.name) and path.is_dir())
    except OSError:
        return []


def state_dir() -> Path:
    """Return the directory where raftsim keeps its own files."""
    home = os.environ.get("RAFTSIM_HOME")
    return Path(home).absolute() if home else Path.home() / ".local" / "state" / "raftsim"


def unwritable(path: Path, error: OSError) -> str:
    """Return an error message for a failed write to `path`, with a hint if it's in the state directory."""
    return f"can't write {error.filename or path}: {error.strerror}{state_dir_hint(path)}"


def state_dir_hint(path: Path) -> str:
    """Return a hint about RAFTSIM_HOME if the unusable `path` is in the state directory, or "" otherwise."""
    return ". Set RAFTSIM_HOME to use a different directory" if path.is_relative_to(state_dir()) else ""


def _clusters() -> Path:
    return state_dir() / "clusters"
