"""The documented limits that exempt a run from a check, or that let the operator help. Each is counted as a fact."""

from __future__ import annotations

from typing import Final

NOT_BOOTSTRAPPED: Final = "excused: no bootstrap before the repair"
NO_MAJORITY: Final = "excused: no intact majority"
UNKNOWN_ADDRESSES: Final = "excused: the majority lacked new addresses"
NEW_SETTINGS: Final = "excused: restarted for new join settings"
ADDED_BACK: Final = "excused: added a removed server back"
PROMOTED_AGAIN: Final = "excused: promoted a server again"
DISK_EXIT: Final = "excused: exited for a faulty or outdated disk"
GAVE_UP: Final = "excused: an empty server gave up joining"
SOLE_FOUNDER: Final = "excused: a wiped server had no join list"
SLOW_SHUTDOWN: Final = "excused: a shutdown timed out under faults or slow disks"
RETURN_AFTER_RESTART: Final = "excused: a removed server returned after a restart"
RETURN_AFTER_SILENCE: Final = "excused: a removed server returned after being unreachable"
UNKNOWN_RELEASE: Final = "excused: a member's release was unknown during a removal"

FACTS: Final = (
    NOT_BOOTSTRAPPED,
    NO_MAJORITY,
    UNKNOWN_ADDRESSES,
    NEW_SETTINGS,
    ADDED_BACK,
    PROMOTED_AGAIN,
    DISK_EXIT,
    GAVE_UP,
    SOLE_FOUNDER,
    SLOW_SHUTDOWN,
    RETURN_AFTER_RESTART,
    RETURN_AFTER_SILENCE,
    UNKNOWN_RELEASE,
)
