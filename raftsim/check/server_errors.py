"""The invariant that no exception escapes a server."""

from typing import Any, ClassVar, Final

from raftsim.check.expected_state import ExpectedServer, ExpectedState, Invariant
from raftsim.check.violation import HELD
from raftsim.trace.events import LOG_FAILED

# A trace stores only the text of a `halt` event, so the check has to match on these substrings.
SNAPSHOT_PATH: Final = "/snapshots/"
NO_SPACE: Final = "No space left"  # the operating system's message for ENOSPC


class NoException(Invariant):
    """No exception ever escapes a server, and a server keeps running if it has no space for a snapshot.

    Servers with identical disks take a snapshot at the same entry, so they would otherwise all stop together.
    """

    name: ClassVar[str] = "no exception"
    description: ClassVar[str] = (
        "no exception ever escapes a server, and no server stops because it has no space for a snapshot"
    )

    def __init__(self, _: ExpectedState) -> None: ...

    def on_start(self, _: ExpectedServer, __: Any) -> str | None:
        return HELD  # The invariant holds until an error occurs.

    def on_error(self, node: ExpectedServer, error: Any) -> str | None:
        return f"{node.name} failed: {error}"

    def on_halt(self, node: ExpectedServer, reason: Any) -> str | None:
        is_about_snapshot = SNAPSHOT_PATH in reason and LOG_FAILED not in reason
        if is_about_snapshot and NO_SPACE in reason:
            return f"{node.name} stopped: {reason}"
        return None
