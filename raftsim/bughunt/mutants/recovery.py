"""Recovery mutants: a server misreads its disk when it starts, or has lost its disk and kept its name."""

from __future__ import annotations

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_trap
from raftsim.bughunt.mutants.trap_functions.change_faults import disk_lost, disk_lost_while_isolated, majority_lost
from raftsim.bughunt.mutants.trap_functions.durability import a_sync_fails, a_write_is_torn
from raftsim.bughunt.mutants.trap_functions.recovery import stale_data_returns
from raftsim.raft import membership
from raftsim.raft.config import Config
from raftsim.raft.state import Founding
from raftsim.server import cluster_id
from raftsim.server.storage import log_recovery
from raftsim.server.storage.segment import Image

# Shared by the mutants about lost disks
SOURCE = "Raft Figure 2 (persistent state); etcd#3504, braft#292, openraft#2002, nexus#3939"


@mutant(
    "B42", "damage in the middle of the log treated as a torn write", needs=("bit rot",), judge="restored as written"
)
def damage_taken_for_torn() -> None:
    """A server treats every wrong checksum as a write that a crash interrupted, and cuts the log there. With one
    damaged bit it loses all later entries, which it had acknowledged.

    Source: pebble#453, samyama#1335; Alagappan et al., FAST 2018
    """
    replace(Image, "frame_begun_later", lambda _: False)
    replace(log_recovery, "_check_end", lambda *_: None)


@with_trap(a_write_is_torn)
@mutant("B42", "a torn write treated as damage", needs=("power cut within a write",), judge="convergence")
def torn_taken_for_damage() -> None:
    """A server treats every wrong checksum as damage. After a power cut during a write it refuses to start, although it
    had not acknowledged that write.

    Source: etcd#5230, etcd#14093, rabbitmq/ra#283
    """
    replace(Image, "frame_begun_later", lambda _: True)


@with_trap(a_sync_fails)
@mutant(
    "B40",
    "entries read at the start treated as durable",
    needs=("disk failure", "power cut"),
    judge="restored as written",
)
def page_cache_trusted() -> None:
    """After a failed sync the server stops, and after its next start it treats the entries that it reads as durable.
    But they may come from the page cache, and another sync does not write them to the disk.

    Source: Rebello et al., USENIX ATC 2020
    """
    edit(log_recovery, "settle", ("file.pwrite(image.data[image.last : image.offset], image.last)", ""))


@mutant(
    "B44", "the vote of a wiped server counts", source=SOURCE, needs=("wipe", "partition"), judge="leader completeness"
)
def wiped_server_votes() -> None:
    """The other servers identify a voter by its name, not by its disk. A server that lost its disk has forgotten the
    entries that it acknowledged, and helps to elect a leader without them.
    """
    replace(Config, "has_vote", lambda config, id, _: config.is_voter(id))


@mutant(
    "B44",
    "a wiped server begins as if it were new",
    source=SOURCE,
    needs=("wipe", "partition"),
    judge="leader completeness",
)
def wiped_server_founds() -> None:
    """A server with an empty disk assumes that the cluster is new, without asking the other servers. It votes again in
    terms in which it has already voted, for candidates that it would have refused.
    """
    edit(Founding, "__init__", ("tuple(other for other in first_data.voters if other != id)", "()"))


@mutant("B44", "the copies of a wiped server count", source=SOURCE, needs=("wipe", "partition"), judge="commit quorum")
def wiped_server_counts() -> None:
    """A leader still counts the acknowledgements of a voter that lost its disk, as if it had all earlier entries. If a
    vote from before the loss is still on its way to a candidate, the same server counts for two majorities.
    """
    replace(membership, "_mark_lost_disk", lambda *_: None)


@with_trap(disk_lost)
@mutant("B44", "a leader insists on a change that needs a lost disk", needs=("wipe", "membership"), judge="convergence")
def change_never_taken_back() -> None:
    """A leader keeps a new configuration that finds no majority, because a disk was lost just then. It resigns, and no
    server can be elected that has this configuration, although a majority of the old one has all data.

    Source: Raft dissertation chapter 4 (a server uses the latest configuration in its log, committed or not)
    """
    replace(membership, "roll_back_change", lambda *_: None)


@with_trap(disk_lost_while_isolated)
@mutant("B44", "an isolated leader keeps its change", needs=("wipe", "membership", "partition"), judge="convergence")
def rollback_needs_quorum() -> None:
    """A leader rolls a change back only if it can reach a quorum of the old configuration. An isolated leader resigns
    with the new configuration instead. If that needs a lost disk, no server can be elected.

    Source: Raft dissertation chapter 4 (a server uses the latest configuration in its log, committed or not)
    """
    needs_old_quorum = "if not election.has_quorum(raft, committed, now) or election.has_quorum"
    edit(membership, "roll_back_change", ("if election.has_quorum", needs_old_quorum))


@with_trap(majority_lost)
@mutant("B44", "a refused demotion stops the leader", needs=("wipe",), judge="no exception")
def refused_demotion_raises() -> None:
    """A leader takes the vote of a server away that lost its disk. If a majority did, this change is refused, and the
    leader does not handle that: the last server with data stops.

    Source: Raft dissertation section 6.2 (check-quorum): without it a leader stays in office when most disks are lost
    """
    edit(membership, "replace_wiped_voters", ("continue  # too many", "raise  # too many"))


@with_trap(stale_data_returns)
@mutant("B44", "the cluster ID depends only on addresses", needs=("stale data",), judge="service")
def cluster_id_from_addresses() -> None:
    """A cluster that is rebuilt on the same addresses gets the same ID as the earlier one. A server that still has the
    earlier cluster's data is accepted. Its log has the same indexes and terms, so it votes and serves the old values.

    Source: Raft section 5.3 (Log Matching holds only within one cluster); raftsim before 0.3.0
    """
    replace(cluster_id, "new_cluster_id", lambda servers, _: cluster_id.legacy_cluster_id(servers))
