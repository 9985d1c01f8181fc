"""Disk incarnations, which distinguish a server that has lost its disk from the voter it used to be (B44).

A server whose disk was wiped has no record of the votes it cast or the entries it acknowledged. A vote therefore
belongs to one incarnation of a server's disk, not to the server's ID. Every new disk is assigned a random number, every
reply carries that number, and the configuration records which incarnation holds the vote. Replies from any other
incarnation don't count toward elections, commits, or reads. As far as Raft is concerned, they come from a different
server at the same address.

It takes two membership changes to give the new incarnation a vote (server/membership_planner.py). The first
demotes the lost voter, which requires a quorum without it. The second promotes the new server once it has caught up. If
a majority of the servers are wiped, no leader can be elected, and an operator must decide whether to continue with the
remaining data (peers.json).

It isn't safe to simply reinstate the old vote once the server has caught up. A vote that the lost disk cast in a higher
term may still be in flight to a candidate, and the server could then vote a second time in that term.

An old disk may return, and campaign in the same term as its replacement. A vote request therefore carries the
candidate's incarnation too, and the reply echoes it (election.py). Replies to a leader don't need that echo, because
their term has only one leader.

The initial servers exchange their incarnations in discovery, and the initial configuration lists them. A disk that's
replaced during the bootstrap is therefore handled like any other. A server only starts the first election once all of
the other initial servers have connected to it, which shows that none has chosen another cluster (server/discovery.py).

The rest of this module handles a stored initial configuration without incarnations. Releases before 0.5.0 wrote one for
every cluster, and releases before 0.7.0 for a sole server. If such a bootstrap was interrupted, only this handshake can
finish it. A 0.6.0 member of such a cluster also starts the handshake if it restarts after a wipe.

That configuration assigns the votes to *founders*, whose incarnation is 0. An initial server that isn't a founder yet
may be new, or it may have lost its disk. It moves through these states:

ASKING: The server sends its incarnation to all the other initial servers. It has no vote.
    It moves to FOUNDER once all of them have confirmed that they know this incarnation.
    It moves to REPLACED if a configuration revokes the founder's vote.
FOUNDER: The server holds the founder's vote. This state is final.
REPLACED: The server was wiped, or it reached one of the others too late. Its incarnation must no longer change.
    It moves to RETURNED when the leader gives this incarnation a vote.
    It moves back to ASKING if the configuration that revoked the vote is removed from the log before it commits.
RETURNED: The server has a vote under its own incarnation.

Once a server has seen a term, it stops recording new incarnations, and so it never confirms them.

- A wiped server can't become a founder as long as any initial server still has a term. Its earlier votes and
  acknowledgments could only have taken effect together with another server, which had a term on disk by then. That
  server doesn't know the new incarnation and rejects it. The rejected server adopts the term, and from then on it also
  rejects new incarnations.
- If a cluster has grown and all of its initial servers are wiped at the same time, they can bootstrap a new cluster.
  The new cluster has a new history (server/history.py), so it never mixes with the old one. An initial server that
  missed the first election can't lead them back into the old history (server/found_members.py).
- A disk that replaces a founder's before any term also becomes that founder. The other servers then reject the old
  disk (server/initial_disks.py).
- A confirmation specifies the incarnation that it applies to. A delayed confirmation from before a wipe has no effect.
- A new cluster can't elect a leader until all of its initial servers have contacted each other. While a server is
  missing, the others can't know whether it's starting for the first time or was wiped. (Nomad's `bootstrap_expect` also
  waits for every server.)
"""

from dataclasses import replace
from math import inf
from typing import Final

from raftsim.raft import election
from raftsim.raft.messages import IncarnationCheck
from raftsim.raft.output import DiskLost
from raftsim.raft.state import RaftState

ASKING: Final = "asking"
FOUNDER: Final = "founder"
REPLACED: Final = "replaced"
RETURNED: Final = "returned"


def _state(raft: RaftState) -> str:
    if raft.bootstrap.founder:
        return FOUNDER
    if raft.config.has_vote(raft.id, 0):
        return ASKING
    return RETURNED if raft.config.has_vote(raft.id, raft.bootstrap.own) else REPLACED


def request_confirmations(raft: RaftState, now: float) -> None:
    """Request confirmation from the initial servers that haven't confirmed this incarnation yet.

    Call this when `raft.bootstrap.deadline` is reached.
    """
    bootstrap = raft.bootstrap
    settings = raft.settings
    state = _state(raft)
    if state == RETURNED:
        bootstrap.deadline = inf
    elif state == REPLACED:
        bootstrap.deadline = now + settings.election_timeout_max_s
    elif bootstrap.all_confirmed:
        _become_founder(raft, now)
    else:
        interval_s = settings.election_timeout_max_s if bootstrap.refused else settings.heartbeat_interval_s
        bootstrap.deadline = now + interval_s
        for peer in bootstrap.peers:
            if peer not in bootstrap.confirmed_by:
                _send(raft, peer, answer=False)


def _become_founder(raft: RaftState, now: float) -> None:
    raft.bootstrap.founder = True
    raft.bootstrap.deadline = inf
    raft.hard = replace(raft.hard, founder=True)
    election.reset_election_timer(raft, now)


def on_incarnation_check(raft: RaftState, message: IncarnationCheck, now: float) -> None:
    bootstrap = raft.bootstrap
    peer = message.src
    if raft.term == 0 and raft.config.has_vote(peer, 0):
        bootstrap.met[peer] = message.incarnation
    if peer in bootstrap.peers and _state(raft) in (ASKING, REPLACED):
        _record_reply(raft, message, now)
    if not message.answer:
        _send(raft, peer, answer=True)


def _record_reply(raft: RaftState, message: IncarnationCheck, now: float) -> None:
    """Record whether an initial server has confirmed or rejected this incarnation."""
    bootstrap = raft.bootstrap
    peer = message.src
    asking = _state(raft) == ASKING
    if message.knows == bootstrap.own:
        bootstrap.confirmed_by.add(peer)
        bootstrap.refused.discard(peer)
        if asking and bootstrap.all_confirmed:
            _become_founder(raft, now)
    elif message.begun and peer not in bootstrap.confirmed_by:
        if not bootstrap.refused:
            raft.events.append(DiskLost(peer))
        bootstrap.refused.add(peer)
        if raft.term == 0 and message.term > 0:
            # Any term makes this server reject new incarnations as well. It ignores later terms, because they may come
            # from a removed server that keeps campaigning, and each of them would depose the leader.
            raft.follow(message.term, None)


def _send(raft: RaftState, peer: str, *, answer: bool) -> None:
    # Wait for the sync, so that a crash can't erase the incarnation or the term that this message reports.
    bootstrap = raft.bootstrap
    check = IncarnationCheck(
        term=raft.term,
        src=raft.id,
        dst=peer,
        incarnation=bootstrap.own,
        knows=bootstrap.met.get(peer, 0),
        begun=raft.term > 0,
        answer=answer,
    )
    raft.send_after_sync(check)
