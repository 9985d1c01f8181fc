"""Resets the fields that don't matter to an exploration, so that states that differ only in them count as one."""

from __future__ import annotations

from random import Random
from typing import Any, Final

from raftsim.raft.messages import Message
from raftsim.raft.raft import Raft
from raftsim.raft.roles import CANDIDATE, LEADER

DUE_S: Final = 1.0  # every server's clock shows 0 until its timer is to fire


class ConstantTimeouts(Random):
    """Returns a constant instead of random timeouts: in an exploration a timer may fire at any time."""

    def uniform(self, a: float, b: float) -> float:  # noqa: ARG002
        return DUE_S

    def __reduce__(self) -> tuple[Any, ...]:
        return (ConstantTimeouts, ())


def forget_time(raft: Raft) -> None:
    """Reset rounds and deadlines: there are no reads in an exploration, and all rules that use the clock are off."""
    raft.round = 0
    raft.round_began.clear()
    raft.old_rounds.clear()
    raft.election_deadline = raft.timeout_deadline = raft.heartbeat_deadline = DUE_S
    for progress in raft.progress.values():
        progress.answered_round = progress.probe_round = 0


def forget_unread(raft: Raft) -> None:
    """Reset fields that no rule will read again. Servers that differ only in these behave the same from now on.

    Only a candidate reads its votes, and it resets them when it starts an election. Only a leader reads
    `term_start_index`, and it sets it when it is elected. No disk is wiped, so all servers reply with the incarnation
    of a founder, and it does not matter whether one has replied yet.
    """
    if raft.role != CANDIDATE:
        raft.votes = {}
    if raft.role != LEADER:
        raft.term_start_index = 0
    for progress in raft.progress.values():
        progress.incarnation = 0


def erase_round(message: Message) -> None:
    if hasattr(message, "round"):
        message.round = 0
