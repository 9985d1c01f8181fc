"""The documented limits that a run can meet. Each is counted as a fact.

An excuse switches a check off, so it could hide a bug. An expected event is behavior that the manual promises, and the
swarm has checked its cause. The facts are JSON keys in the output of `raftsim sweep`, and LABELS has display text.
"""

from typing import Final

# Skips the check that a majority serves. A bootstrap needs every initial server.
NOT_BOOTSTRAPPED: Final = "excused: no bootstrap before the repair"
# Skips the check that a majority serves. Too many voters were retired, wiped, or given data that they may refuse.
NO_MAJORITY: Final = "excused: no intact majority"
# Skips the check that a majority serves. Servers that move need current join lists to find each other.
UNKNOWN_ADDRESSES: Final = "excused: the majority lacked new addresses"
# Skips the check that the server would have recovered without a restart. Its old join list led to no running member, or
# the servers couldn't elect a leader with theirs.
NEW_SETTINGS: Final = "excused: restarted for new join settings"
# Skips the check that the server rejoins automatically. The operator may have removed it, or it has no join list.
ADDED_BACK: Final = "excused: added a removed server back"
# Skips the check that the server kept its vote. The operator's requests, a removal, or a lost disk can take a vote
# away.
PROMOTED_AGAIN: Final = "excused: promoted a server again"
# The plan caused the error that the agent reported.
DISK_EXIT: Final = "excused: exited for a faulty or outdated disk"
# The server reached the limit of `start_join` or `retry_max`, and restarts without that limit.
GAVE_UP: Final = "excused: an empty server gave up joining"
# The server could form a second cluster, so the operator first removes its bootstrap settings.
SOLE_FOUNDER: Final = "excused: a wiped server had no join list"
# Skips the check that the shutdown finishes. An agent only waits for its disk for a limited time.
SLOW_SHUTDOWN: Final = "excused: a shutdown timed out under faults or slow disks"
# A restart with a join list adds the server back.
RETURN_AFTER_RESTART: Final = "excused: a removed server returned after a restart"
# During its removal, no member connected it to the leader, or its disk had been stalled for about `dead_after`.
RETURN_AFTER_SILENCE: Final = "excused: a removed server returned after being unreachable"
# Skips the check that the removal lasts. The leader had never heard from another member, so it couldn't record the
# cluster's first removal.
UNKNOWN_RELEASE: Final = "excused: a member's release was unknown during a removal"
CHECK_OFF: Final = "a check was switched off"  # by any of the EXCUSES

EXPECTED: Final = (DISK_EXIT, GAVE_UP, SOLE_FOUNDER, RETURN_AFTER_RESTART, RETURN_AFTER_SILENCE)
EXCUSES: Final = (
    NOT_BOOTSTRAPPED,
    NO_MAJORITY,
    UNKNOWN_ADDRESSES,
    NEW_SETTINGS,
    ADDED_BACK,
    PROMOTED_AGAIN,
    SLOW_SHUTDOWN,
    UNKNOWN_RELEASE,
)
FACTS: Final = (*EXPECTED, *EXCUSES)
LABELS: Final = {fact: fact.replace("excused:", "expected:" if fact in EXPECTED else "check off:") for fact in FACTS}
