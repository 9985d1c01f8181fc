"""Locate persistent clusters, which are stored in `$RAFTSIM_HOME/clusters/NAME`.

RAFTSIM_HOME defaults to `$XDG_STATE_HOME/raftsim`, or else to `~/.local/state/raftsim`. Earlier releases ignored
XDG_STATE_HOME, so existing clusters are also found in the second location.
"""

import os
import re
from contextlib import suppress
from pathlib import Path

from raftsim.base.quoting import quoted
from raftsim.local_cluster.errors import ClusterError, NoCluster

DEFAULT_NAME = "default"
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}")


def cluster_dir(name: str) -> Path:
    """Return the directory for the cluster `name`, which may not exist. Raises ClusterError if the name is invalid."""
    if not _NAME.fullmatch(name):
        raise ClusterError(f"invalid cluster name {quoted(name)}: use letters, digits, '.', '_', and '-'")
    candidates = [parent / name for parent in _cluster_parents()]
    return next((directory for directory in candidates if os.path.isdir(directory)), candidates[0])


def existing_cluster(name: str) -> Path:
    """Return the directory of an existing cluster, or raise ClusterError."""
    names = cluster_names()
    directory = cluster_dir(name)
    if name in names:
        return directory
    others = f" (existing clusters: {', '.join(names)})" if names else ""
    raise NoCluster(f"cluster {quoted(name)} not found{others}. To start it, run 'raftsim cluster start -name={name}'")


def cluster_names() -> list[str]:
    """Return the sorted names of all clusters."""
    names: set[str] = set()
    for parent in _cluster_parents():
        with suppress(OSError):
            names.update(path.name for path in parent.iterdir() if _NAME.fullmatch(path.name) and path.is_dir())
    return sorted(names)


def state_dir() -> Path:
    """Return the directory where raftsim keeps its own files."""
    if home := os.environ.get("RAFTSIM_HOME"):
        return Path(home).absolute()
    xdg_state_home = Path(os.environ.get("XDG_STATE_HOME", ""))
    # The XDG specification says to ignore a relative path.
    return xdg_state_home / "raftsim" if xdg_state_home.is_absolute() else _default_state_dir()


def unwritable(path: Path, error: OSError) -> str:
    """Return an error message for a failed write to `path`, with a hint if it's in the state directory."""
    return f"can't write {error.filename or path}: {error.strerror}{state_dir_hint(path)}"


def state_dir_hint(path: Path) -> str:
    """Return a hint about RAFTSIM_HOME if the unusable `path` is in the state directory, or "" otherwise."""
    return ". Set RAFTSIM_HOME to use a different directory" if path.is_relative_to(state_dir()) else ""


def _default_state_dir() -> Path:
    return Path.home() / ".local" / "state" / "raftsim"


def _cluster_parents() -> list[Path]:
    """Return the directories that can contain clusters. New clusters go in the first."""
    homes = [state_dir()]
    if not os.environ.get("RAFTSIM_HOME"):
        with suppress(RuntimeError):  # the user has no home directory
            homes.append(_default_state_dir())
    return [home / "clusters" for home in dict.fromkeys(homes)]
