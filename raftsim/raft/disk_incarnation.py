"""The incarnation of a server's disk: it tells a server that lost its disk from the voter that it was (B44).

A server whose disk was wiped may have voted and acknowledged entries before, and has forgotten it. So a vote does not
belong to the id of a server, but to one incarnation of its disk. Every new disk draws a random number, every reply
carries it, and the configuration names the incarnation that has the vote. Replies of another incarnation count in no
election, commit or read: to Raft it is a different server at the same address. Two membership changes give it the vote
(`membership.replace_wiped_voters`): the first demotes the lost voter, which needs a quorum without it, the second
promotes the new server when it has caught up. If a majority is wiped, no leader can be elected, and an operator must
decide to go on with the remaining data (peers.json).

The old vote cannot simply become valid again when the server has caught up: a vote of the lost disk, in a higher term,
may still be on its way to a candidate, and the server could vote again in that term.

The first configuration is made before its servers have met, so it cannot name their incarnations. It gives the votes to
founders, whose incarnation is 0. A first server whose disk was empty may be new, or it may have lost its disk:

ASKING: it sends its incarnation to all other first servers, and has no vote.
    It changes to FOUNDER when each of them has confirmed that it knows this incarnation.
    It changes to REPLACED when a configuration takes the founder's vote away.
FOUNDER: it has the founder's vote for ever.
REPLACED: it was wiped, or it met one of the others too late. Its incarnation must not change any more.
    It changes to RETURNED when the leader gives a vote to this incarnation.
    It changes to ASKING if the configuration without its vote is removed from the log before it is committed.
RETURNED: it has a vote of its own.

A server that has heard of a term records no new incarnations, and so confirms none.

- A wiped server cannot become a founder while one of the first servers remembers a term. A vote or an acknowledgement
  had an effect only together with another server, which had a term on its disk by then. That server does not know the
  new incarnation and refuses it. The refused server takes over the term, and refuses others from then on.
- If all first servers of a cluster that has grown are wiped at once, they can bootstrap a new cluster. It gets a new
  ID (server/cluster_id.py), so that the old and the new one never mix.
- A confirmation names the incarnation that it is for. A late one from before a wipe has no effect.
- A new cluster has no leader before all its first servers have met. While one of them is missing, the others cannot
  know whether it starts for the first time or was wiped. (Nomad's `bootstrap_expect` waits for all as well.)
"""

from __future__ import annotations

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
    if raft.founding.founder:
        return FOUNDER
    if raft.config.has_vote(raft.id, 0):
        return ASKING
    return RETURNED if raft.config.has_vote(raft.id, raft.founding.own) else REPLACED


def ask_incarnation(raft: RaftState, now: float) -> None:
    """Ask the first servers that have not confirmed this incarnation yet. To be called at the founding's deadline."""
    founding = raft.founding
    settings = raft.settings
    state = _state(raft)
    if state == RETURNED:
        founding.deadline = inf
    elif state == REPLACED:
        founding.deadline = now + settings.election_timeout_max_s
    elif founding.all_confirmed:
        _become_founder(raft, now)
    else:
        interval_s = settings.election_timeout_max_s if founding.refused else settings.heartbeat_interval_s
        founding.deadline = now + interval_s
        for other in founding.asks:
            if other not in founding.confirmed_by:
                _send(raft, other, answer=False)


def _become_founder(raft: RaftState, now: float) -> None:
    raft.founding.founder = True
    raft.founding.deadline = inf
    raft.hard = replace(raft.hard, founder=True)
    election.reset_election_timer(raft, now)


def on_incarnation_check(raft: RaftState, message: IncarnationCheck, now: float) -> None:
    founding = raft.founding
    other = message.src
    if raft.term == 0 and raft.config.is_voter(other):
        founding.met[other] = message.incarnation
    if other in founding.asks and _state(raft) in (ASKING, REPLACED):
        _record_answer(raft, message, now)
    if not message.answer:
        _send(raft, other, answer=True)


def _record_answer(raft: RaftState, message: IncarnationCheck, now: float) -> None:
    """Note whether one of the first servers confirms this incarnation or refuses it."""
    founding = raft.founding
    other = message.src
    asking = _state(raft) == ASKING
    if message.knows == founding.own:
        founding.confirmed_by.add(other)
        founding.refused.discard(other)
        if asking and founding.all_confirmed:
            _become_founder(raft, now)
    elif message.begun and other not in founding.confirmed_by:
        if not founding.refused:
            raft.events.append(DiskLost(other))
        founding.refused.add(other)
        if asking and message.term > raft.term:
            # From now on this server refuses new incarnations, too. A replaced one has a leader, which it must not
            # depose by a higher term.
            raft.follow(message.term, None)


def _send(raft: RaftState, other: str, *, answer: bool) -> None:
    # After the sync: a crash must not undo that this server knows an incarnation or has heard of a term.
    founding = raft.founding
    check = IncarnationCheck(
        term=raft.term,
        src=raft.id,
        dst=other,
        incarnation=founding.own,
        knows=founding.met.get(other, 0),
        begun=raft.term > 0,
        answer=answer,
    )
    raft.send_after_sync(check)
