"""Distinguishes the `VirtualCluster` calls that repair a fault from those that inject one."""

from collections.abc import Collection, Mapping
from typing import Final

from raftsim.faults.parameters import REPAIR_KEY

DISRUPTIVE_REPAIRS: Final = ("restart",)  # The other repairs do nothing to a healthy cluster.
_REPAIRED_FAULTS: Final = {
    "heal": ("partition", "isolate", "inject"),
    "resume": ("pause", "inject"),
    "restart": ("kill", "stop", "wipe", "disk", "inject"),
    "clear_faults": ("partition", "isolate", "link", "pause", "kill", "stop", "wipe", "disk", "clock", "inject"),
}


def repaired_faults(method: str, options: Mapping[str, object]) -> Collection[str]:
    """Return the methods whose faults are repaired by calling `method` with these keyword arguments."""
    restores_defaults = method in ("link", "clock") and not options
    if restores_defaults or REPAIR_KEY in options:
        return (method,)
    return _REPAIRED_FAULTS.get(method, ())
