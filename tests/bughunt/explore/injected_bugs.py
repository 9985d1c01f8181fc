"""Bugs to inject into Raft, each with the bounds that suffice to find it and the invariant that it violates first."""

from collections.abc import Callable
from typing import Any

import pytest

from raftsim.raft import commitment, election, quorum, vote_refusals
from raftsim.raft import raft as raft_module
from raftsim.raft.log import HardState
from raftsim.raft.messages import Vote, VoteReply
from raftsim.raft.progress import Progress
from raftsim.raft.raft import Raft
from raftsim.raft.roles import CANDIDATE, FOLLOWER

Inject = Callable[[pytest.MonkeyPatch], None]


def figure_8(patch: pytest.MonkeyPatch) -> None:
    """B24: a leader counts copies of entries of older terms."""

    def counting(raft: Raft, now: float) -> None:  # noqa: ARG001
        copies = {id: progress.match for id, progress in raft.progress.items()} | {raft.id: raft.durable.index}
        index = quorum.committed_index(raft.config.voters, raft.config.outgoing, copies)
        assert index is not None
        if index > raft.commit:
            raft.commit_to(min(index, raft.durable.index))

    patch.setattr(commitment, "advance_commit", counting)


def vote_not_durable(patch: pytest.MonkeyPatch) -> None:
    """B01: a vote is sent before it is durable."""

    def hasty(raft: Raft, message: Vote, now: float) -> None:
        election.on_vote(raft, message, now)
        raft.outbox += raft.messages_after_sync
        raft.messages_after_sync = []

    patch.setitem(raft_module.HANDLERS, Vote, hasty)


def vote_forgotten(patch: pytest.MonkeyPatch) -> None:
    """B05: a server that steps down may vote again in the same term."""

    def refusal(raft: Raft, message: Vote, now: float) -> str:  # noqa: ARG001
        if message.term > raft.term:
            raft.follow(message.term, None)
        if raft.role != CANDIDATE and message.term == raft.term:
            raft.vote = None
        if message.term < raft.term or raft.vote not in (None, message.src):
            return vote_refusals.HAS_VOTED
        return "" if raft.log.is_up_to_date(message.last_index, message.last_term) else vote_refusals.HAS_NEWER_LOG

    patch.setattr(election, "_refusal", refusal)


def any_log_will_do(patch: pytest.MonkeyPatch) -> None:
    """B07: voters ignore the candidate's log."""
    patch.setattr("raftsim.raft.log.Log.is_up_to_date", lambda *_: True)


def votes_counted_not_voters(patch: pytest.MonkeyPatch) -> None:
    """B03: a voter's duplicate reply is counted again."""

    def counting(raft: Raft, message: VoteReply, now: float) -> None:
        if raft.is_current(message) and raft.role == CANDIDATE and message.granted:
            raft.votes[f"vote {len(raft.votes)}"] = True
            if 2 * len(raft.votes) > len(raft.config.voters):
                raft.lead(now)

    patch.setitem(raft_module.HANDLERS, VoteReply, counting)


BUGS: list[tuple[Inject, dict[str, Any], str]] = [
    (figure_8, {"terms": 2, "entries": 0, "crashes": 0}, "commit of the own term"),
    (vote_not_durable, {"terms": 1, "entries": 0, "crashes": 1}, "election safety"),
    (vote_forgotten, {"terms": 1, "entries": 0, "crashes": 0}, "election safety"),
    (any_log_will_do, {"terms": 2, "entries": 0, "crashes": 0}, "leader completeness"),
    (
        votes_counted_not_voters,
        {"terms": 1, "entries": 0, "crashes": 0, "nodes": 4, "duplicate": True},
        "election safety",
    ),
]


def vote_kept_into_later_terms(patch: pytest.MonkeyPatch) -> None:
    """A server keeps its old vote in a new term. After a split vote, no leader can be elected any more."""

    def following(raft: Raft, term: int, leader: str | None) -> None:
        raft.term = term
        raft.hard = HardState(term, raft.vote, raft.bootstrap.founder)
        raft.become(FOLLOWER, leader=leader)

    patch.setattr(Raft, "follow", following)


def refusals_ignored(patch: pytest.MonkeyPatch) -> None:
    """A leader does not lower the next index when a follower rejects an Append."""
    patch.setattr(Progress, "refused", lambda *_: False)
