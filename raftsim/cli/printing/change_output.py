"""Formats the changes to a live cluster, as `raftsim demo` reports them."""

from typing import Final

from raftsim.cli.printing.terminal import Style, role_style, styled
from raftsim.local_cluster.status_changes import Change

_LABEL_WIDTH: Final = 9
_STYLES: Final = {
    **dict.fromkeys(("ISOLATED", "PARTITION", "CUT", "DEGRADED", "REMOVED", "DEMOTED", "UNKNOWN"), Style.WARNING),
    **dict.fromkeys(("RESTARTED", "RESUMED", "HEALED", "ADDED", "PROMOTED", "OK"), Style.GOOD),
    "REFUSED": Style.BAD,
}


def change_style(change: Change) -> Style:
    return _STYLES.get(change.label) or role_style(change.label)


def change_line(change: Change) -> str:
    """Return a line such as `n1  LEADER    term 2  commit 5`, with a colored label on a terminal."""
    padding = " " * (_LABEL_WIDTH - len(change.label))
    return f"{change.server:<3} {styled(change.label, change_style(change))}{padding} {change.detail}".rstrip()
