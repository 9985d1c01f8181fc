"""Leadership transfer mutants."""

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions.change_faults import transfer_fails_twice
from raftsim.bughunt.mutants.reproducer_functions.transfer import (
    remove_leader_with_lagging_voter,
    transfer_to_dead_server,
    transfer_to_lagging_server,
    transfer_to_learner,
    write_during_transfer,
)
from raftsim.raft import election, fast_failover, leadership_transfer
from raftsim.raft.raft import Raft
from raftsim.server.membership_requests import MembershipRequests


@with_reproducer(transfer_to_learner)
@mutant("B18", "leadership is transferred to a non-voter", needs=("membership",), failed_check="leadership transfer")
def transfer_to_non_voter() -> None:
    """A leader transfers leadership to any member that an operator specifies.

    It can end up telling a non-voter to start an election.

    Source: Raft dissertation sections 3.10 and 4.2.1; hashicorp/raft#398
    """
    edit(leadership_transfer, "begin_transfer", ("target not in voters", "target not in raft.progress"))


@with_reproducer(write_during_transfer)
@mutant(
    "B20",
    "writes are accepted during a leadership transfer",
    needs=("transfer", "hold"),
    failed_check="leadership transfer",
)
def writes_during_transfer() -> None:
    """A leader keeps accepting commands during a transfer, after telling the target that its log is up to date.

    The target is then missing entries, so either it loses the election or the clients lose those writes.

    Source: Raft dissertation section 3.10 (no requests are accepted during a transfer); hashicorp/raft#487, #570 and
    #581
    """
    edit(Raft, "propose", ("if self.transfer_target is not None:", "if False:"))


@with_reproducer(transfer_to_lagging_server)
@mutant(
    "B20",
    "a transfer doesn't wait for the target to catch up",
    needs=("transfer", "hold"),
    failed_check="leadership transfer",
)
def told_to_stand_too_early() -> None:
    """A leader tells the transfer target to start an election immediately, without checking the target's log.

    A target whose log is behind can't win, but its higher term still deposes the leader. The cluster then has to wait
    for an election timeout.

    Source: Raft dissertation section 3.10 (the target's log is brought up to date first); hashicorp/raft#487
    """
    edit(
        leadership_transfer,
        "send_timeout_now",
        ("if progress.match == raft.log.last_index and not progress.lost_disk:", "if True:"),
    )


@with_reproducer(remove_leader_with_lagging_voter)
@mutant(
    "B20",
    "a removed leader hands over to a voter that's behind",
    needs=("membership", "hold"),
    failed_check="leadership transfer",
)
def handover_to_lagging_voter() -> None:
    """A leader whose removal has committed tells a voter to start an election, without checking that voter's log.

    Only a majority is known to have the removal. Any other voter can't win, so the cluster has to wait for an election
    timeout after all.

    Source: Raft dissertation sections 3.10 and 4.2.2 (a removed leader can transfer leadership to an up-to-date voter)
    """
    edit(fast_failover, "hand_over", (" and followers[id].match == raft.log.last_index", ""))


@mutant(
    "B15", "every vote request claims to be a leadership transfer", needs=("clock",), failed_check="leadership transfer"
)
def force_without_a_word() -> None:
    """Every vote request is marked as part of a leadership transfer.

    Voters grant such requests even while they're in contact with a leader. As a result, a server whose election timer
    fires too early deposes the leader, and leases no longer guarantee anything.

    Source: Raft dissertation sections 4.2.3 and 3.10 (only a transfer target may disrupt a leader)
    """
    edit(election, "_request_votes", ("pre, force, ", "pre, force or not pre, "))


@with_reproducer(transfer_to_dead_server)
@mutant("B21", "a leadership transfer never times out", needs=("transfer", "crash"), failed_check="liveness")
def transfer_never_given_up() -> None:
    """A leader waits indefinitely for the transfer target to take over, and rejects commands in the meantime.

    If the target is down, the cluster has a leader but can't serve any clients.

    Source: Raft dissertation section 3.10 (abort after an election timeout); etcd#4916; raft-rs#144; hashicorp/raft#413
    """
    replace(leadership_transfer, "expire_transfer", lambda *_: None)


@with_reproducer(transfer_to_dead_server)
@mutant(
    "B21",
    "a transfer reported as refused still happens",
    needs=("transfer", "hold"),
    failed_check="leadership transfer",
)
def refused_transfer_happens() -> None:
    """A leader aborts a transfer after an election timeout and reports that it had no effect.

    The target may still receive the TimeoutNow later, win the election, and depose the leader that the operator is
    relying on.

    Source: Raft dissertation section 3.10 (the leader gives up, but the TimeoutNow may still arrive)
    """
    edit(MembershipRequests, "settle", ("UNKNOWN if sent_timeout_now else REFUSED", "REFUSED"))


@with_reproducer(transfer_fails_twice)
@mutant(
    "B54",
    "a failed transfer ends the joint configuration too early",
    needs=("membership", "transfer", "partition"),
    failed_check="configuration safety",
)
def joint_left_after_failed_transfer() -> None:
    """A new leader leaves a joint configuration as soon as its leadership transfer fails.

    It hasn't committed an entry in its own term yet, so a later configuration that it doesn't know about may already be
    committed.

    Source: Ongaro, raft-dev 2015 (a leader must first commit an entry in its own term)
    """
    edit(leadership_transfer, "expire_transfer", ("if raft.ready:", "if True:"))
