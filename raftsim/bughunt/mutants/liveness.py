"""Liveness mutants: the cluster either can't elect a leader or keeps a leader that can't commit."""

from typing import Any
from weakref import WeakKeyDictionary

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_reproducer
from raftsim.bughunt.mutants.reproducer_functions.elections import slow_failovers, tied_timeouts
from raftsim.raft import election, fast_failover, replication
from raftsim.raft.log import Log
from raftsim.raft.messages import Append, Vote
from raftsim.raft.pending_writes import Durable
from raftsim.raft.raft import Raft


@mutant(
    "B07", "a candidate's log must match or beat both term and length", needs=("crash", "hold"), failed_check="liveness"
)
def newer_in_both_gets_the_vote() -> None:
    """A voter requires both the candidate's last term and its last index to be at least as high as its own.

    If one server has the longer log and the other has the later term, neither ever votes for the other.

    Source: Raft section 5.4.1; openraft before a48a3282
    """
    edit(
        Log,
        "is_up_to_date",
        (
            "(last_term, last_index) >= (self.last_term, self.last_index)",
            "last_term >= self.last_term and last_index >= self.last_index",
        ),
    )


@with_reproducer(tied_timeouts)
@mutant("B08", "the election timeout is randomized only once", failed_check="liveness")
def timeout_drawn_once() -> None:
    """A server picks its election timeout only once, at startup, with a granularity of 10 ms.

    Two servers that pick the same timeout start every election simultaneously and split the vote every time.

    Source: Raft section 5.2 (each candidate restarts its randomized timeout); openraft#1838; fluree/db#1845
    """

    timeouts_s: WeakKeyDictionary[Raft, float] = WeakKeyDictionary()

    def reset(raft: Raft, now: float) -> None:
        shortest, longest = raft.settings.election_timeout_min_s, raft.settings.election_timeout_max_s
        raft.timeout_s = timeouts_s.setdefault(raft, round(raft.rng.uniform(shortest, longest), 2))
        raft.election_deadline = raft.timeout_deadline = now + raft.timeout_s

    replace(election, "reset_election_timer", reset)


@with_reproducer(slow_failovers)
@mutant("B08", "fast failover retries without backing off", needs=("crash", "delay"), failed_check="convergence")
def failover_window_fixed() -> None:
    """After the leader's process exits, candidates retry a split vote within a short window that never grows.

    If messages take longer than that window to arrive, the vote splits over and over.

    Source: Raft section 5.6 (the range of election timeouts must be well above the broadcast time)
    """
    replace(fast_failover, "yield_to", lambda *_: None)
    replace(fast_failover, "count_attempt", lambda _: None)


@mutant("B09", "any message resets the election timer", needs=("crash", "partition", "clock"), failed_check="liveness")
def timer_reset_by_anything() -> None:
    """A server resets its election timer on every request, even one that has an old term or that it rejects.

    A candidate that can't win keeps sending vote requests, which prevents the only server that could win from ever
    campaigning.

    Source: Raft section 5.2, Figure 2 (rules for followers); miniraft-cpp#28; raft-rs#14; dotNext#89
    """

    def with_timer_reset(handler: Any) -> Any:
        def handle(raft: Raft, message: Any, now: float) -> None:
            handler(raft, message, now)
            election.reset_election_timer(raft, now)

        return handle

    replace(election, "on_vote", with_timer_reset(election.on_vote))
    replace(replication, "on_append", with_timer_reset(replication.on_append))


@mutant("B12", "requests from a lower term get no reply", needs=("crash", "hold"), failed_check="liveness")
def lower_terms_dropped() -> None:
    """A server silently drops requests from a lower term.

    With pre-vote, a candidate learns about a higher term only from replies. A candidate that has the longest log but a
    lower term therefore campaigns indefinitely, and it won't vote for any other server.

    Source: Raft section 5.1 (replies carry the current term); etcd#8243 and #8501; openraft#1796; canonical/raft#142
    """

    def dropping_lower_terms(handler: Any) -> Any:
        def handle(raft: Raft, message: Vote | Append, now: float) -> None:
            if message.term >= raft.term:
                handler(raft, message, now)

        return handle

    replace(election, "on_vote", dropping_lower_terms(election.on_vote))
    replace(replication, "on_append", dropping_lower_terms(replication.on_append))


@mutant("B13", "a pre-candidate doesn't clear its old leader", needs=("crash",), failed_check="liveness")
def leader_kept_by_pre_candidate() -> None:
    """A server that's requesting pre-votes still has its old leader on record.

    A server that has a leader doesn't grant pre-votes. So when the leader fails, the remaining servers all reject each
    other's requests.

    Source: Raft dissertation sections 9.6 and 4.2.3; raft-rs#84; etcd#10355
    """
    edit(election, "on_timeout", ("PRE_CANDIDATE, leader=None", "PRE_CANDIDATE, leader=raft.leader"))
    replace(election, "_sticky", lambda raft, _: raft.settings.stickiness and raft.leader is not None)


@mutant("B15", "a removed server can depose the leader", needs=("partition", "membership"), failed_check="expectation")
def nobody_is_loyal() -> None:
    """A server adopts the higher term from any vote request, even while it's in contact with a leader.

    A server that was disconnected during its own removal keeps requesting votes indefinitely, and each request forces a
    new election.

    Source: Raft dissertation section 4.2.3; etcd#9241; hashicorp/raft#524, #525 and #526
    """
    replace(election, "_sticky", lambda *_: False)


@mutant("B16", "a leader without a quorum doesn't step down", needs=("crash", "partition"), failed_check="liveness")
def leader_without_quorum_stays() -> None:
    """A leader doesn't step down when it stops hearing from a majority.

    Servers that still receive its heartbeats won't vote for any other candidate, so even a fully connected majority
    can't elect a new leader.

    Source: Raft dissertation section 6.2 (check quorum); openraft#2079 and #2080; jgroups-raft#211
    """
    edit(election, "resign_without_quorum", ("has_quorum(raft, raft.config, now) and not stalled", "not stalled"))


@mutant("B17", "a leader with a hung disk doesn't step down", needs=("disk stall",), failed_check="liveness")
def leader_with_stuck_disk_stays() -> None:
    """A leader whose disk hangs keeps sending heartbeats, because they don't require disk I/O.

    The other servers never elect a new leader, and the cluster can't commit anything.

    Source: hashicorp/raft#503, #612 and #666; cockroach#23734; tarantool#9399; etcd#7617
    """
    replace(Durable, "stalled", lambda *_: 0.0)
