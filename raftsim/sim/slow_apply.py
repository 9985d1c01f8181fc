"""Simulate a server that's slow to apply entries."""

from collections.abc import Callable

from raftsim.trace.events import APPLY


class SlowApply:
    """An observer that charges a server `apply_s` seconds for each entry it applies.

    Entries are applied during the server's turn, so all its other work has to wait, just as on a live server. `applied`
    counts the entries.
    """

    def __init__(self, apply_s: float, observer: Callable[[str, object], None]) -> None:
        self.applied = 0
        self.apply_s = apply_s
        self._observer = observer
        self._owed_s = 0.0

    def observe(self, kind: str, subject: object) -> None:
        """Forward a server event to the wrapped observer."""
        if kind == APPLY:
            self.applied += 1
            self._owed_s += self.apply_s
        self._observer(kind, subject)

    def take_owed_s(self) -> float:
        """Return the time that applying entries should have taken since the last call, and reset the total."""
        owed_s, self._owed_s = self._owed_s, 0.0
        return owed_s
