"""Chooses the headline of `raftsim why`: the state of the cluster in one short sentence.

The web UI has its own version in `web/static/cluster/headline.js`.

"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple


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


def headline(leader: str | None, voters: Voters, deposed: tuple[str, int] | None = None) -> str:
    """`leader`: the name of the newest leader, if it answers.

    `deposed`: name and term of an earlier leader that is cut off and still believes that it leads.
    """
    if voters.answering < voters.needed:
        lead = f"{leader} leads without a majority" if leader else "No leader"
        return f"{lead}: {voters}, {voters.needed} needed"
    if deposed is not None:
        name, term = deposed
        return f"Two leaders: {name} (term {term}) is cut off and does not know it"
    return f"{leader} leads, {voters}" if leader else f"No leader yet, {voters}"


def listed(names: Sequence[str], last: str = "and") -> str:
    return f"{', '.join(names[:-1])} {last} {names[-1]}" if names[1:] else names[0]
