"""A fault that makes a server slow to apply entries."""

from __future__ import annotations

from collections.abc import Callable

from raftsim.trace.events import APPLY


class SlowApply:
    """A server that is slow to apply entries. It applies them in its turn, so all its other work waits, as in a live
    server.

    Observes a server for which every entry takes `apply_s` of work; `applied` counts the entries.
    """

    def __init__(self, apply_s: float, observer: Callable[[str, object], None]) -> None:
        self.applied = 0
        self._apply_s = apply_s
        self._observer = observer
        self._owed_s = 0.0

    def observe(self, kind: str, subject: object) -> None:
        """Pass an event of the server on to its observer."""
        if kind == APPLY:
            self.applied += 1
            self._owed_s += self._apply_s
        self._observer(kind, subject)

    def take_owed_s(self) -> float:
        """The time that the entries applied since the last call should have taken."""
        owed_s, self._owed_s = self._owed_s, 0.0
        return owed_s
