"""Phrases that several diagnoses of `raftsim explain` share."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

SENTENCES: Final = {
    "no_cluster": "{server} belongs to no cluster",
    "removed": "{server} is no member of the cluster: it was removed",
    "deaf": "{peer} does not hear the leader, but {server} {hears} it",
    "lacks": "{server} {has} entries that {peer} lacks",
}


class Voters(NamedTuple):
    """`answering` counts the voters that the reporting server hears, and itself.

    `stopped`: all others are known to be stopped. Otherwise they may run, but be cut off or frozen. `noun`: the count
    is of voters, because the cluster has other members, too.
    """

    answering: int
    all: int
    stopped: bool
    noun: bool = False

    @property
    def needed(self) -> int:
        """The size of a majority."""
        return self.all // 2 + 1

    def __str__(self) -> str:
        """Such as `2 of 3 run`."""
        verb = "run" if self.stopped or self.answering == self.all else "answer"
        if self.answering == 1:
            verb += "s"
        noun = " voters" if self.noun else ""
        return f"{self.answering} of {self.all}{noun} {verb}"


def quorum_loss(voters: Voters) -> str:
    return f"No leader: {voters}, {voters.needed} needed"


def listed(names: Sequence[str], last: str = "and") -> str:
    return f"{', '.join(names[:-1])} {last} {names[-1]}" if names[1:] else names[0]
