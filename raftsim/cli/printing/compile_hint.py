"""Suggests `raftsim compile` during a long sweep."""

from typing import Final

from raftsim.base import extras, system
from raftsim.compiled.build import has_mypyc

_BUILD_S: Final = 120.0  # roughly how long `raftsim compile` takes on two cores
_SAVED: Final = 0.5  # roughly the share of a seed's time that the compiled build saves in the protocol tier
_ESTIMATE_AFTER_S: Final = 10.0  # before this, starting the workers distorts a sweep's rate


def compile_hint(elapsed_s: float, seeds_left: int, seeds_per_s: float) -> str:
    """Return how to compile the simulator if that would finish the sweep sooner, or else ""."""
    if elapsed_s < _ESTIMATE_AFTER_S or not 0 < seeds_per_s * _BUILD_S < seeds_left * _SAVED:
        return ""
    if system.IS_WINDOWS:
        return ""
    minutes = seeds_left / seeds_per_s / 60
    advice = f"this sweep has about {minutes:,.0f} minutes left. To make it about twice as fast, run:"
    return "\n    ".join([advice, *extras.setup_commands("compiled", "compile", is_installed=has_mypyc())])
