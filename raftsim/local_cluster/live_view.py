"""Tell each server's status page how to watch the cluster.

DIRECTORY/live-view has two lines: the read-only URL of an attached web UI, or nothing, and the cluster's name.
"""

from contextlib import suppress
from pathlib import Path


def live_view_path(directory: Path) -> Path:
    return directory.absolute() / "live-view"


def link_live_view(directory: Path, url: str = "") -> None:
    """Make the status pages show the command that attaches to this cluster, and link to `url` if it's given."""
    with suppress(OSError):  # The cluster works without the link.
        live_view_path(directory).write_text(_contents(directory, url))


def replace_link(directory: Path, old_url: str, new_url: str) -> None:
    """Change the link if it's `old_url`. This never creates the file, which would make a concurrent destroy fail."""
    with suppress(OSError), live_view_path(directory).open("r+", errors="replace") as file:
        if file.read() == _contents(directory, old_url):
            file.seek(0)
            file.write(_contents(directory, new_url))
            file.truncate()


def _contents(directory: Path, url: str) -> str:
    return f"{url}\n{directory.name}\n"
