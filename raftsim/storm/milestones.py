"""States that last only milliseconds, so that faults at random times rarely hit them.

In either tier, a step can wait for a milestone by using its name as the `trigger`. bughunt/swarm/milestone_watch.py
recognizes them, and docs/reference/swarm-plans.md describes them.
"""

from typing import Final

SUBJECT: Final = "subject"  # in a step, the server that reached the milestone

RESTART: Final = "restart"
CAMPAIGN: Final = "campaign"
VOTE: Final = "vote"
ELECTION: Final = "election"
STEP_DOWN: Final = "step_down"
TRANSFER: Final = "transfer"
TRUNCATION: Final = "truncation"
SNAPSHOT: Final = "snapshot"
CHUNK: Final = "chunk"
INSTALL: Final = "install"
LOST_DISK: Final = "lost_disk"
CHANGE: Final = "change"
NARROWING: Final = "narrowing"
JOINT: Final = "joint"
CHANGE_COMMIT: Final = "change_commit"
JOINT_COMMIT: Final = "joint_commit"

ROLLBACK: Final = "rollback"
JOINT_ELECTION: Final = "joint_election"
JOINT_RESTART: Final = "joint_restart"
JOINT_SNAPSHOT: Final = "joint_snapshot"
INHERITED_CHANGE: Final = "inherited_change"
DISCARDED_CHANGE: Final = "discarded_change"
SELF_REMOVAL: Final = "self_removal"
NON_VOTER_VOTE: Final = "non_voter_vote"
SHORT_TERM: Final = "short_term"
EARLY_READ: Final = "early_read"
FAILED_TRANSFER: Final = "failed_transfer"
INTERRUPTED_INSTALL: Final = "interrupted_install"
SECOND_SENDER: Final = "second_sender"
INSTALLED_CHANGE: Final = "installed_change"

# Where two mechanisms meet. The texts are JSON keys in the output of `raftsim sweep`.
RARE_STATES: Final = {
    ROLLBACK: "a leader rolled a change back",
    JOINT_ELECTION: "a leader was elected in a joint configuration",
    JOINT_RESTART: "a server restarted in a joint configuration",
    JOINT_SNAPSHOT: "a snapshot had a joint configuration",
    INHERITED_CHANGE: "a new leader inherited an uncommitted change",
    DISCARDED_CHANGE: "a server discarded an uncommitted change",
    SELF_REMOVAL: "a leader gave up its own vote",
    NON_VOTER_VOTE: "a server voted before it learned of its promotion",
    SHORT_TERM: "a leader was lost before its first commit",
    EARLY_READ: "a read reached a leader before its first commit",
    FAILED_TRANSFER: "a transfer ended with another leader than its target",
    INTERRUPTED_INSTALL: "a server crashed while it received a snapshot",
    SECOND_SENDER: "the term changed while a server received a snapshot",
    INSTALLED_CHANGE: "a received snapshot changed a server's configuration",
}
# The milestones that a run counts. The others occur in most runs.
COUNTED: Final = {
    CHANGE: "a leader appended a configuration",
    NARROWING: "a leader narrowed the quorum",
    **RARE_STATES,
}
MILESTONES: Final = (
    *(RESTART, CAMPAIGN, VOTE, ELECTION, STEP_DOWN, TRANSFER),
    *(TRUNCATION, SNAPSHOT, CHUNK, INSTALL, LOST_DISK),
    *(CHANGE, NARROWING, JOINT, CHANGE_COMMIT, JOINT_COMMIT),
    *RARE_STATES,
)
