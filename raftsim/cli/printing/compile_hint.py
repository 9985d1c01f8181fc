"""Suggests `raftsim compile` during a long sweep."""

from typing import Final

from raftsim.base import extras, system
from raftsim.compiled.build import has_mypyc

_BUILD_S: Final = 180.0  # roughly the CPU time of `raftsim compile`, much of which is spent on one core
_SAVED: Final = 0.5  # roughly the share of a seed's time that the compiled build saves in the protocol tier
_ESTIMATE_AFTER_S: Final = 10.0  # before this, too few seeds have finished to give a rate


class Pace:
    """Measures a sweep's rate from its first result, because starting the workers can take many seconds."""

    def __init__(self) -> None:
        self._first: tuple[float, int] | None = None

    def hint(self, now_s: float, seeds_left: int) -> str:
        """Note a result, and return the `compile_hint` for the rate so far."""
        self._first = first_s, first_left = self._first or (now_s, seeds_left)
        elapsed_s = now_s - first_s
        return compile_hint(elapsed_s, seeds_left, (first_left - seeds_left) / elapsed_s) if elapsed_s else ""


def compile_hint(elapsed_s: float, seeds_left: int, seeds_per_s: float) -> str:
    """Return how to compile the simulator if that would finish the sweep sooner, or else ""."""
    if elapsed_s < _ESTIMATE_AFTER_S or not 0 < seeds_per_s * _BUILD_S < seeds_left * _SAVED:
        return ""
    if system.IS_WINDOWS:
        return ""
    minutes = seeds_left / seeds_per_s / 60
    advice = f"this sweep has about {minutes:,.0f} minutes left. To make it about twice as fast, run:"
    return "\n    ".join([advice, *extras.setup_commands("compiled", "compile", is_installed=has_mypyc())])
