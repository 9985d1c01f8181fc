"""Planted bugs of liveness: the cluster elects no leader, or one that cannot commit."""

from __future__ import annotations

from typing import Any
from weakref import WeakKeyDictionary

from raftsim.bughunt.mutants.mutant import edit, mutant, replace, with_trap
from raftsim.bughunt.mutants.trap_functions.elections import slow_failovers, ties
from raftsim.raft import election, fast_failover, replication
from raftsim.raft.log import Log
from raftsim.raft.messages import Append, Vote
from raftsim.raft.pending_writes import Durable
from raftsim.raft.raft import Raft


@mutant("B07", "a log must be newer in both term and length", needs=("crash", "hold"), judge="liveness")
def newer_in_both_gets_the_vote() -> None:
    """A voter requires that the last term and the last index of a candidate are both at least its own. If one log is
    longer and the other one has a later term, neither server ever votes for the other.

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


@with_trap(ties)
@mutant("B08", "the election timeout drawn once", judge="liveness")
def timeout_drawn_once() -> None:
    """A server draws its election timeout once, when it starts, in steps of 10 ms. Two servers with the same timeout
    start every election at the same time and always split the votes.

    Source: Raft section 5.2 (each candidate restarts its randomized timeout); openraft#1838; fluree/db#1845
    """

    drawn_s: WeakKeyDictionary[Raft, float] = WeakKeyDictionary()

    def reset(raft: Raft, now: float) -> None:
        shortest, longest = raft.settings.election_timeout_min_s, raft.settings.election_timeout_max_s
        raft.timeout_deadline = now + drawn_s.setdefault(raft, round(raft.rng.uniform(shortest, longest), 2))
        raft.election_deadline = raft.timeout_deadline

    replace(election, "reset_election_timer", reset)


@with_trap(slow_failovers)
@mutant("B08", "fast failover retries in a fixed window", needs=("crash", "delay"), judge="convergence")
def failover_window_fixed() -> None:
    """After the leader's process has exited, candidates retry a split vote within a short window that never grows. If a
    message takes longer than that window, they split the vote again and again.

    Source: Raft section 5.6 (the range of election timeouts must be well above the broadcast time)
    """
    replace(fast_failover, "yield_to", lambda *_: None)
    replace(fast_failover, "count_attempt", lambda _: None)


@mutant("B09", "the election timer reset by any message", needs=("crash", "partition", "clock"), judge="liveness")
def timer_reset_by_anything() -> None:
    """A server restarts its election timer with every request, even if the request has an old term or the server
    refuses its vote. A candidate that cannot be elected keeps sending requests, and so stops the only server that could
    win.

    Source: Raft section 5.2, Figure 2 (rules for followers); miniraft-cpp#28; raft-rs#14; dotNext#89
    """

    def patiently(handler: Any) -> Any:
        def handle(raft: Raft, message: Any, now: float) -> None:
            handler(raft, message, now)
            election.reset_election_timer(raft, now)

        return handle

    replace(election, "on_vote", patiently(election.on_vote))
    replace(replication, "on_append", patiently(replication.on_append))


@mutant("B12", "requests of a lower term dropped without an answer", needs=("crash", "hold"), judge="liveness")
def lower_terms_dropped() -> None:
    """A server ignores requests of a lower term. With pre-vote, a candidate learns a higher term only from replies. A
    candidate with the longest log but a lower term asks for ever, and refuses to vote for the other servers.

    Source: Raft section 5.1 (a reply says which term it is); etcd#8243 and #8501; openraft#1796; canonical/raft#142
    """

    def deaf(handler: Any) -> Any:
        def handle(raft: Raft, message: Vote | Append, now: float) -> None:
            if message.term >= raft.term:
                handler(raft, message, now)

        return handle

    replace(election, "on_vote", deaf(election.on_vote))
    replace(replication, "on_append", deaf(replication.on_append))


@mutant("B13", "a pre-candidate does not forget its leader", needs=("crash",), judge="liveness")
def leader_kept_by_pre_candidate() -> None:
    """A server that asks for pre-votes still names its old leader, and a server with a leader grants no pre-votes. When
    the leader is dead, all servers refuse each other.

    Source: Raft dissertation sections 9.6 and 4.2.3; raft-rs#84; etcd#10355
    """
    edit(election, "on_timeout", ("PRE_CANDIDATE, leader=None", "PRE_CANDIDATE, leader=raft.leader"))
    replace(election, "_sticky", lambda raft, _: raft.settings.stickiness and raft.leader is not None)


@mutant("B15", "a server that was removed deposes leaders", needs=("partition", "membership"), judge="expectation")
def nobody_is_loyal() -> None:
    """A server adopts the higher term of any vote request, even while it hears a leader. A server that was disconnected
    during its own removal requests votes for ever, and each request forces a new election.

    Source: Raft dissertation section 4.2.3; etcd#9241; hashicorp/raft#524, #525 and #526
    """
    replace(election, "_sticky", lambda *_: False)


@mutant("B16", "a leader without a quorum stays", needs=("crash", "partition"), judge="liveness")
def leader_without_quorum_stays() -> None:
    """A leader does not step down when no majority answers it. Servers that still hear its heartbeats vote for no other
    candidate, so a majority whose servers reach each other cannot elect a new leader.

    Source: Raft dissertation section 6.2 (check quorum); openraft#2079 and #2080; jgroups-raft#211
    """
    edit(election, "resign_without_quorum", ("has_quorum(raft, raft.config, now) and not stalled", "not stalled"))


@mutant("B17", "a leader whose disk hangs stays", needs=("disk stall",), judge="liveness")
def leader_with_stuck_disk_stays() -> None:
    """Heartbeats need no disk. A leader whose disk hangs continues to send them, so the other servers elect no new
    leader, and the cluster commits nothing.

    Source: hashicorp/raft#503, #612 and #666; cockroach#23734; tarantool#9399; etcd#7617
    """
    replace(Durable, "stalled", lambda *_: 0.0)
