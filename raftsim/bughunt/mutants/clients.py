"""Client request mutants: wrong or late responses, repeated writes, and missing size limits."""

from typing import Final

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions import promises
from raftsim.machine.continuity import WithContinuity
from raftsim.machine.variables import Variables
from raftsim.raft.raft import Raft
from raftsim.server.change_events import Events
from raftsim.server.membership_requests import MembershipRequests
from raftsim.server.read_requests import ReadRequests
from raftsim.server.request_router import RequestRouter
from raftsim.storm.promises.check_names import (
    EXACTLY_ONCE,
    LINEARIZABLE,
    MEMBERSHIP,
    NO_EFFECT,
    PROMPT_RESPONSES,
    REQUESTED_CHANGES,
    STALE_READS,
    WATCHES,
)

_TRANSITION: Final = "TRANSITIONS[job.stage][EVENTS.index(event)]"


@mutant("B70", "client responses are matched by index alone", needs=("partition",), failed_check="durability")
def answer_by_index() -> None:
    """A server reports success as soon as it applies any entry at the index of the client's command.

    Another leader may have replaced that entry in the meantime, so the client mistakes another client's write for its
    own.

    Source: Raft section 8; openraft 43dd8b6f, libraft#5
    """
    edit(RequestRouter, "applied", ("job.term == entry.term", "True"))
    replace(RequestRouter, "role_changed", lambda *_: None)


@mutant("B71", "uncommitted entries grow without limit", needs=("partition",), failed_check="bounded queues")
def log_without_limit() -> None:
    """A leader keeps accepting commands even when it can't commit any of them.

    Its log grows until it runs out of memory.

    Source: etcd Config.MaxUncommittedEntriesSize, raft-rs max_uncommitted_size
    """
    edit(
        Raft,
        "propose",
        ("if self.uncommitted_bytes + len(data) > self.settings.max_uncommitted_bytes:", "if False:"),
    )


@mutant("B71", "a leader accepts a command too large to replicate", failed_check="bounded queues")
def command_too_large() -> None:
    """A leader accepts commands of any size.

    A very large command doesn't fit in an Append, so it never reaches the followers. Neither that command nor any later
    one is ever committed.

    Source: etcd --max-request-bytes, Consul kv_max_value_size (both limit request size)
    """
    edit(RequestRouter, "_refusal", ("if size > limit:", "if False:"))


@with_reproducer(promises.leader_crashes_after_forwarded_write)
@mutant("B84", "a forwarded write is resent when its link breaks", needs=("crash",), failed_check=EXACTLY_ONCE)
def forwarded_write_resent() -> None:
    """A follower that loses its connection to the leader forwards its pending writes to the next leader.

    If the first leader had already replicated a write, it takes effect twice.

    Source: dissertation 6.3
    """
    is_cut_off = "job.stage == RELAYED and event == requests.LINK_LOST"
    edit(RequestRouter, "_interrupt", (_TRANSITION, f"WAITS if {is_cut_off} else {_TRANSITION}"))


@with_reproducer(promises.leader_isolated_with_write)
@mutant("B84", "a deposed leader refuses the writes that it appended", needs=("partition",), failed_check=NO_EFFECT)
def appended_write_refused() -> None:
    """A leader that steps down tells its waiting clients that their writes had no effect.

    The next leader may still commit those entries.

    Source: dissertation 6.3; hashicorp/raft ErrLeadershipLost and ErrNotLeader
    """
    is_deposed = "job.stage == PROPOSED and event == requests.LEADERSHIP_LOST"
    edit(RequestRouter, "_interrupt", (_TRANSITION, f"REFUSED if {is_deposed} else {_TRANSITION}"))


@with_reproducer(promises.leader_isolated_with_write)
@mutant("B89", "a deposed leader leaves its clients waiting", needs=("partition",), failed_check=PROMPT_RESPONSES)
def deposed_leader_silent() -> None:
    """A leader that steps down doesn't respond to the writes that it had appended.

    Their clients wait for the whole request timeout, although another leader could already serve them.

    Source: dissertation 6.2
    """
    edit(RequestRouter, "role_changed", ("if job.leader !=", "if job.stage != PROPOSED and job.leader !="))


@with_reproducer(promises.delete_with_old_index)
@mutant("B84", "a deletion ignores its check-and-set index", failed_check=REQUESTED_CHANGES)
def delete_ignores_cas() -> None:
    """A conditional deletion succeeds even though the variable has changed.

    The client deletes a value that it has never seen.

    Source: Nomad's variables API (cas)
    """
    edit(Variables, "_delete", ("cas is not None and _conflicts(old, cas)", "False"))


@with_reproducer(promises.two_voters_demoted)
@mutant("B88", "a change succeeds while it's still joint", needs=("membership",), failed_check=MEMBERSHIP)
def joint_change_acknowledged() -> None:
    """A leader reports success as soon as the joint configuration is committed.

    An operator who then stops the old voters leaves the cluster without a quorum.

    Source: dissertation 4.3
    """
    edit(MembershipRequests, "applied", ("config.joint and", "False and"))


@with_reproducer(promises.leadership_transferred)
@mutant("B88", "a transfer succeeds before the leader steps down", needs=("transfer",), failed_check=MEMBERSHIP)
def transfer_acknowledged_early() -> None:
    """A leader reports success as soon as it has started a transfer.

    An operator who then stops that server causes the election that the transfer was meant to avoid.

    Source: dissertation 3.10
    """
    edit(MembershipRequests, "transfer", ("self.active_transfer = job", "self._finish_transfer(job, job.target)"))


@with_reproducer(promises.stale_read_after_crash)
@mutant("B85", "a restarted server serves its old state", needs=("crash",), failed_check=STALE_READS)
def stale_read_rewound() -> None:
    """A server serves stale reads before it has reapplied its log.

    A client sees variables disappear that the same server had already returned.

    Source: dissertation 6.4.1
    """
    edit(
        ReadRequests,
        "_can_serve",
        ("self._catch_up.is_complete", "isinstance(request, Query) or self._catch_up.is_complete"),
    )


@with_reproducer(promises.peers_listed)
@mutant("B85", "a list of peers isn't confirmed by a quorum", failed_check=LINEARIZABLE)
def peers_listed_unconfirmed() -> None:
    """A leader lists the peers without checking that it's still the leader.

    After a partition, it can list a server that another leader has removed.

    Source: dissertation 6.4
    """
    edit(RequestRouter, "_handle_as_leader", ("requests.ReadMembership, ", ""))


@with_reproducer(promises.watcher_behind_snapshot)
@mutant("B86", "a snapshot doesn't wake blocking queries", needs=("partition", "snapshot"), failed_check=WATCHES)
def watch_misses_snapshot() -> None:
    """A follower that installs a snapshot doesn't reevaluate its blocking queries.

    Their clients miss the change until the variable changes again, or until their wait expires.

    Source: Nomad's blocking queries (a restore abandons the state store, which wakes every watcher)
    """
    edit(WithContinuity, "restore", ("self.watches.state_replaced()", "pass"))
    is_from_snapshot = "self._raft.snapshot and self._raft.snapshot.index == applied"
    edit(ReadRequests, "settle", ("and advanced:", f"and advanced and not ({is_from_snapshot}):"))


@with_reproducer(promises.watcher_behind_snapshot)
@mutant("B86", "a blocking query returns without a change", failed_check=WATCHES)
def watch_returns_early() -> None:
    """A blocking query returns as soon as the state has reached its index, instead of when it has passed it.

    Every watcher then polls the server in a tight loop.

    Source: Nomad's blocking queries
    """
    edit(ReadRequests, "_run_query", ('result["index"] > request.after', 'result["index"] >= request.after'))


@with_reproducer(promises.stream_behind_snapshot)
@mutant("B86", "a stream stays open across a snapshot", needs=("partition", "snapshot"), failed_check=WATCHES)
def stream_skips_snapshot() -> None:
    """A follower that installs a snapshot doesn't close its event streams.

    Their subscribers never learn of the changes that the snapshot replaced.

    Source: Nomad's event stream (a restore closes every subscription)
    """
    edit(Events, "replaced", ("self._end += 1", "pass"))
