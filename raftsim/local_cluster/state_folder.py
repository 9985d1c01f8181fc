"""The directories of persistent clusters: `$RAFTSIM_HOME/clusters/NAME`, by default under `~/.local/state/raftsim`."""

from __future__ import annotations

import os
import re
from pathlib import Path

from raftsim.local_cluster.errors import ClusterError

DEFAULT_NAME = "default"
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}")


def cluster_dir(name: str) -> Path:
    """The directory of the cluster `name`, whether it exists or not. Raises ClusterError for an invalid name."""
    if not _NAME.fullmatch(name):
        raise ClusterError(f"not a cluster name: {name!r} (letters, digits, '.', '_' and '-')")
    return _clusters() / name


def existing_cluster(name: str | None) -> Path:
    """The directory of the cluster `name`; without a name, of the only cluster or of `default`. Raises ClusterError."""
    found = cluster_names()
    if name is None:
        name = only_cluster() or DEFAULT_NAME
    directory = cluster_dir(name)
    if name in found:
        return directory
    others = f"; there are: {', '.join(found)}" if found else ""
    raise ClusterError(f"there is no cluster called {name}{others} (start one: raftsim cluster start -name={name})")


def only_cluster() -> str | None:
    """The name of the only cluster; None if there are none or several."""
    names = cluster_names()
    return names[0] if len(names) == 1 else None


def cluster_names() -> list[str]:
    """The names of all clusters, sorted."""
    try:
        return sorted(path.name for path in _clusters().iterdir() if _NAME.fullmatch(path.name) and path.is_dir())
    except OSError:
        return []


def state_folder() -> Path:
    """The directory for raftsim's own files."""
    home = os.environ.get("RAFTSIM_HOME")
    return Path(home).absolute() if home else Path.home() / ".local" / "state" / "raftsim"


def unwritable(path: Path, error: OSError) -> str:
    """The reason why `path` cannot be written, with the way out if it is in the state folder."""
    return f"{error.filename or path} cannot be written: {error.strerror}{other_folder(path)}"


def other_folder(path: Path) -> str:
    """The way out if `path` cannot be used: "" unless it is in the state folder."""
    return ". RAFTSIM_HOME chooses another folder" if path.is_relative_to(state_folder()) else ""


def _clusters() -> Path:
    return state_folder() / "clusters"
