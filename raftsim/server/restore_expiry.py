"""Expiry of operator restores. The leader aborts a restore that has stopped making progress."""

from typing import Final

from raftsim.server.operator_restore import RestoreBuffer, abort_step
from raftsim.server.requests import Submit

MAX_IDLE_S: Final = 60.0  # long enough for every attempt at one step to time out, with the default settings
_RETRY_S: Final = 5.0


class RestoreExpiry:
    """Aborts an abandoned restore, which would otherwise keep its parts in memory and block compaction.

    The abort is a log entry, so all servers agree on whether it came before the last step. If the restore was only
    slow, its next step is refused and nothing changes.
    """

    def __init__(self, buffer: RestoreBuffer, submit: Submit) -> None:
        self._buffer = buffer
        self._submit = submit
        self._progress: tuple[int, int] | None = None
        self._abort_at = 0.0  # kept across terms, so that frequent elections can't postpone the abort indefinitely

    def tick(self, now: float) -> None:
        """Propose an abort if one is due. Call this in every turn while the server is a ready leader."""
        progress = self._buffer.progress()
        if progress is None:
            return
        if progress != self._progress:
            self._progress = progress
            self._abort_at = now + MAX_IDLE_S
        elif now >= self._abort_at:
            self._abort_at = now + _RETRY_S
            restore_id, _ = progress
            self._submit(abort_step(restore_id), lambda _: None)
