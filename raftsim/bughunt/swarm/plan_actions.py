"""The actions of a plan's steps, by phase. docs/reference/swarm-plans.md describes them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

# The required arguments of each action that runs at its step's time. `inject` also has its fault's parameters.
STORM_ACTIONS: Final[Mapping[str, tuple[str, ...]]] = {
    "repair": (),
    "crash": ("server",),
    "crash_on_change": ("after_s",),
    "kill_permanently": (),
    "lose_disks": (),
    "pause": ("server",),
    "inject": ("server", "fault"),
    "clock": ("server", "drift_share"),
    "isolate": ("server",),
    "isolate_and_read": ("server", "after_s"),
    "refuse": ("server",),
    "cut": ("server", "peer"),
    "clog": ("server", "peer", "for_s"),
    "add": ("name",),
    "change": ("server", "changes"),
    "remove": ("server", "peer"),
    "transfer": ("server",),
    "burst": ("server",),
    "write": ("server", "size"),
    "lock": ("server", "for_s", "release"),
    "save": ("server",),
    "restore": ("server",),
}
OPTIONAL_ARGUMENTS: Final[Mapping[str, tuple[str, ...]]] = {
    "crash": ("down_s",),
    "crash_on_change": ("down_s",),
    "isolate": ("peer",),
    "remove": ("retry_s",),
    "transfer": ("peer",),
}

# The closing actions run in this order, and take as long as they need.
CHANGE_FAULTS: Final = ("hand_over_twice", "lose_disks_in_change", "remove_healthy_voters", "leave_one_voter")
STAY_BROKEN: Final = "stay_broken"
AFTER_ANY_RECOVERY: Final = ("slow_failover", "slow_catch_up")
AFTER_FULL_RECOVERY: Final = ("stale_data", "diverge_logs", "reject_appends", "lose_majority")
CLOSING_ACTIONS: Final = (*CHANGE_FAULTS, STAY_BROKEN, *AFTER_ANY_RECOVERY, *AFTER_FULL_RECOVERY)

ACTIONS: Final[Mapping[str, tuple[str, ...]]] = {
    **STORM_ACTIONS,
    **dict.fromkeys(CLOSING_ACTIONS, ()),
    STAY_BROKEN: ("servers",),
}
