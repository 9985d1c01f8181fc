"""The names of the checks of promises to clients. The agent swarm's oracle checks the same promises from outside."""

from typing import Final

# A leader confirms every read, list of peers, backup, and lock renewal after it arrives.
LINEARIZABLE: Final = "linearizable requests"
# A stale read or backup includes everything that its server applied before a restart.
STALE_READS: Final = "committed stale reads"
# A write's result and effect follow from the variable's previous state, and its index is higher than every earlier
# write's.
REQUESTED_CHANGES: Final = "only requested changes"
# No leader appends a command that was refused, and a conflict changes nothing.
NO_EFFECT: Final = "refused means no effect"
# Leaders append a command at most as often as clients sent it. A session's retry changes nothing.
EXACTLY_ONCE: Final = "applied at most once"
# Only the holder changes a locked variable. By its own clock, a leader ends no lease before the promised time, renews
# none after it, and waits for `LockDelay`.
LEASES: Final = "lock leases"
# A blocking query ends neither early nor late. An event stream delivers every change or closes, and resumes where it
# stopped.
WATCHES: Final = "ordered watches"
# A successful change, or "not found," matches a configuration that was committed during the request. A transfer
# succeeds only after the leader has stepped down.
MEMBERSHIP: Final = "linearizable membership"
# No request keeps waiting on a deposed leader, for a leader that's connected, or for an entry that's applied. A leader
# only reports a full log if it has one.
PROMPT_RESPONSES: Final = "prompt responses"
# Without a fault, a transfer of leadership, or the leader's demotion or removal, leaves no request unknown.
SMOOTH_HANDOVER: Final = "smooth handover"

PROMISES: Final = (
    *(LINEARIZABLE, STALE_READS, REQUESTED_CHANGES, NO_EFFECT, EXACTLY_ONCE),
    *(LEASES, WATCHES, MEMBERSHIP, PROMPT_RESPONSES),
)  # those that `check_rules` enables
