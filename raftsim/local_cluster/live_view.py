"""Tell each server's status page how to watch the cluster.

DIRECTORY/live-view has two lines: the read-only URL of an attached web UI, or nothing, and the cluster's name.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path


def live_view_path(directory: Path) -> Path:
    return directory.absolute() / "live-view"


def linked_url(directory: Path) -> str:
    try:
        return live_view_path(directory).read_text(errors="replace").partition("\n")[0]
    except OSError:
        return ""


def link_live_view(directory: Path, url: str = "") -> None:
    """Make the status pages show the command that attaches to this cluster, and link to `url` if it's given."""
    with suppress(OSError):  # The cluster works without the link.
        live_view_path(directory).write_text(f"{url}\n{directory.name}\n")
