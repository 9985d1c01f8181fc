"""Recovery mutants: a server misreads its disk at startup, or comes back under the same name with an empty disk."""

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions.change_faults import (
    disk_lost,
    disk_lost_while_isolated,
    majority_lost,
)
from raftsim.bughunt.mutants.reproducer_functions.durability import sync_fails, torn_write
from raftsim.bughunt.mutants.reproducer_functions.recovery import stale_data_returns
from raftsim.bughunt.mutants.reproducer_functions.rules import founder_is_wiped
from raftsim.bughunt.mutants.reproducer_functions.swapped_disks import both_disks_campaign
from raftsim.raft import election, membership
from raftsim.raft.config import Config
from raftsim.raft.state import BootstrapState
from raftsim.server import cluster_id, membership_planner
from raftsim.server.membership_requests import MembershipRequests
from raftsim.server.storage import log_recovery
from raftsim.server.storage.segment import Image
from raftsim.storm.raft_rules.rule import ELECTION_RULES

# The citation shared by the wiped-server mutants.
SOURCE = "Raft Figure 2 (persistent state); etcd#3504, braft#292, openraft#2002, nexus#3939"


@mutant("B42", "mid-log corruption is treated as a torn write", needs=("bit rot",), failed_check="restored as written")
def damage_taken_for_torn() -> None:
    """A server treats every checksum mismatch as a write interrupted by a crash, and truncates the log there.

    A single flipped bit makes it lose all later entries, which it had already acknowledged.

    Source: pebble#453, samyama#1335; Alagappan et al., FAST 2018
    """
    replace(Image, "frame_begun_later", lambda _: False)
    replace(log_recovery, "_check_end", lambda *_: None)


@with_reproducer(torn_write)
@mutant("B42", "a torn write is treated as corruption", needs=("power cut within a write",), failed_check="convergence")
def torn_taken_for_damage() -> None:
    """A server treats every checksum mismatch as corruption.

    If it loses power during a write, it refuses to start, even though it never acknowledged that write.

    Source: etcd#5230, etcd#14093, rabbitmq/ra#283
    """
    replace(Image, "frame_begun_later", lambda _: True)


@with_reproducer(sync_fails)
@mutant(
    "B40",
    "entries read at startup are assumed to be durable",
    needs=("disk failure", "power cut"),
    failed_check="restored as written",
)
def page_cache_trusted() -> None:
    """A server stops after a failed sync, then restarts and treats the entries that it reads as durable.

    Those entries may have come from the page cache, and syncing again doesn't write them to disk.

    Source: Rebello et al., USENIX ATC 2020
    """
    edit(log_recovery, "settle", ("file.pwrite(image.data[image.last : image.offset], image.last)", ""))


@mutant(
    "B44",
    "a wiped server's vote counts",
    source=SOURCE,
    needs=("wipe", "partition"),
    failed_check="leader completeness",
)
def wiped_server_votes() -> None:
    """Servers identify a voter by its name alone, regardless of which disk it has.

    A wiped server no longer has the entries that it acknowledged, so it can help elect a leader that's missing them.
    """
    replace(Config, "has_vote", lambda config, id, _: config.is_voter(id))


@with_reproducer(founder_is_wiped)
@mutant(
    "B44",
    "a wiped server bootstraps as if the cluster were new",
    source=SOURCE,
    needs=("wipe",),
    failed_check=ELECTION_RULES,
)
def wiped_server_founds() -> None:
    """A server with an empty disk assumes that the cluster is new, without checking with the other servers.

    It votes again in terms that it has already voted in, and for candidates that it would otherwise have rejected.
    This only affects a cluster whose initial configuration doesn't list its disks.
    """
    edit(BootstrapState, "__init__", ("tuple(other for other in first_data.voters if other != id)", "()"))


@mutant(
    "B44",
    "a wiped server's acknowledgments count",
    source=SOURCE,
    needs=("wipe", "partition"),
    failed_check="commit quorum",
)
def wiped_server_counts() -> None:
    """A leader keeps counting acknowledgments from a wiped voter, as if the voter still had all earlier entries.

    If a vote from before the wipe is still on its way to a candidate, the same server counts toward two majorities.
    """
    replace(membership, "_mark_lost_disk", lambda *_: None)


@with_reproducer(both_disks_campaign)
@mutant(
    "B44",
    "a vote is repeated for another disk of the candidate",
    needs=("membership", "wipe", "stale data"),
    failed_check="election safety",
)
def vote_repeated_for_other_disk() -> None:
    """A voter remembers only the ID of the candidate that it voted for.

    If a server's old disk returns, it can win the same term as its replacement.

    Source: Raft section 5.2 (the proof assumes that a candidate never forgets its term); raftsim before 0.6.0
    """
    edit(election, "_refusal", (" and raft.vote_incarnation == message.incarnation", ""))


@with_reproducer(both_disks_campaign)
@mutant(
    "B44",
    "a candidate counts votes for another of its disks",
    needs=("membership", "wipe", "stale data", "duplicate", "hold"),
    failed_check="election safety",
)
def other_disks_votes_counted() -> None:
    """A candidate counts every vote that's addressed to its ID.

    If a server's old disk returns, it can win with delayed votes that were granted to its replacement.

    Source: Raft section 5.2 (the proof assumes that a candidate never forgets its term); raftsim before 0.6.0
    """
    edit(election, "on_vote_reply", (" and _is_for_this_disk(raft, message)", ""))


@with_reproducer(disk_lost)
@mutant(
    "B44",
    "a leader keeps a change that depends on a lost disk",
    needs=("wipe", "membership"),
    failed_check="convergence",
)
def change_never_taken_back() -> None:
    """A leader doesn't roll back a new configuration that can't reach a majority because a disk was just lost.

    The leader steps down, and no server with the new configuration can be elected, even though a majority of the old
    configuration still has all the data.

    Source: Raft dissertation chapter 4 (a server uses the latest configuration in its log, committed or not)
    """
    replace(membership, "roll_back_change", lambda *_: None)


@with_reproducer(disk_lost_while_isolated)
@mutant(
    "B44",
    "an isolated leader doesn't roll back its change",
    needs=("wipe", "membership", "partition"),
    failed_check="convergence",
)
def rollback_needs_quorum() -> None:
    """A leader rolls back a membership change only if it can reach a quorum of the old configuration.

    An isolated leader steps down with the new configuration still in place. If that configuration depends on a lost
    disk, no server can be elected.

    Source: Raft dissertation chapter 4 (a server uses the latest configuration in its log, committed or not)
    """
    needs_old_quorum = "if not election.has_quorum(raft, committed, now) or election.has_quorum"
    edit(membership, "roll_back_change", ("if election.has_quorum", needs_old_quorum))


@with_reproducer(majority_lost)
@mutant("B44", "a rejected demotion crashes the leader", needs=("wipe",), failed_check="no exception")
def refused_demotion_raises() -> None:
    """A leader doesn't handle the error when its demotion of a wiped voter is rejected.

    The demotion is rejected if a majority of the servers have lost their disks. The unhandled error then stops the last
    server that has the data.

    Source: Raft dissertation section 6.2 (without check quorum, a leader stays in office when most disks are lost)
    """
    replace(membership_planner, "_quorum_blocker", lambda *_: "")
    rule = membership_planner.LOST_DISK
    unhandled = f"if retry is None and getattr(request, 'rule', '') == {rule!r}:\n            raise\n        "
    edit(MembershipRequests, "_propose", ("if retry is None:", f"{unhandled}if retry is None:"))


@with_reproducer(stale_data_returns)
@mutant("B44", "the cluster ID depends only on addresses", needs=("stale data",), failed_check="service")
def cluster_id_from_addresses() -> None:
    """A cluster that's rebuilt on the same addresses gets the same ID as its predecessor.

    It therefore accepts a server that still has the old cluster's data. That server's log has the same indexes and
    terms, so it votes and serves the old values.

    Source: Raft section 5.3 (Log Matching holds only within one cluster); raftsim before 0.3.0
    """
    new_cluster_id = cluster_id.new_cluster_id
    replace(cluster_id, "new_cluster_id", lambda servers, _: new_cluster_id(servers, ""))
