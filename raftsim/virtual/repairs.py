"""Distinguishes the `VirtualCluster` calls that repair a fault from those that inject one."""

from collections.abc import Collection, Mapping
from typing import Final

from raftsim.faults.parameters import REPAIR_KEY

DISRUPTIVE_REPAIRS: Final = ("restart",)  # The other repairs do nothing to a healthy cluster.
_LINK_FAULTS: Final = ("partition", "isolate", "link")
_OUTAGES: Final = ("crash", "power_off", "stop", "wipe", "disk")
_ALL_FAULTS: Final = (*_LINK_FAULTS, *_OUTAGES, "pause", "clock", "slow", "intercept")
_REPAIRED_FAULTS: Final = {
    "heal": _LINK_FAULTS,
    "resume": ("pause",),
    "restart": _OUTAGES,
    "start": _OUTAGES,
    "clear_faults": _ALL_FAULTS,
    "repair": _ALL_FAULTS,
}


def repaired_faults(method: str, options: Mapping[str, object]) -> Collection[str]:
    """Return the steps whose faults are repaired by calling `method` with these keys."""
    restores_defaults = method in ("link", "clock") and not options
    if restores_defaults or REPAIR_KEY in options:
        return (method,)
    return _REPAIRED_FAULTS.get(method, ())
