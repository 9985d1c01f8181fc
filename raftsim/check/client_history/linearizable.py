"""The linearizability checker (Herlihy and Wing 1990). It tries the cheapest stages first and never guesses."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal

from raftsim.check.client_history import claimed_order, state_sweep, zones
from raftsim.check.client_history.depth_first_search import Search
from raftsim.check.client_history.evidence import Evidence
from raftsim.check.client_history.independent_histories import Partition, Parts
from raftsim.check.client_history.models import Model
from raftsim.check.client_history.operation import Operation, checked
from raftsim.check.client_history.simplify import tidy
from raftsim.check.client_history.state_sweep import Limits
from raftsim.check.client_history.verdict import OK, UNKNOWN, VIOLATED, Counterexample, Judgement

WITNESS: Final = "witness"
ZONES: Final = "zones"
SWEEP: Final = "sweep"
SEARCH: Final = "search"


@dataclass(frozen=True, slots=True)
class Budget:
    """The work that is spent before a part is given up as unknown. Counts, not times: a verdict is the same on every
    machine.
    """

    sweep: Limits = field(default_factory=Limits)  # of each part
    search_rounds: tuple[int, ...] = (10_000, 100_000, 400_000)  # places visited in a part before the next's turn
    search_nodes: int = 800_000  # in all parts together; they are remembered, so this bounds memory


def linearizable(
    history: Iterable[Operation], model: Model, *, order: Sequence[int] | None = None, budget: Budget | None = None
) -> Judgement:
    """Whether `history` could come from a system in which each operation takes effect at one moment between call and
    return.

    `order`: the numbers of the operations in the order in which the system claims that they took effect; without it,
    the order of their `index`. It is replayed, and if it is correct it decides. Otherwise the history is cut into parts
    by key, and each goes through zones, a sweep, and a search in turns with the other parts. Raises ValueError for an
    invalid history: a function that the model does not know, or an operation that returned before it was called.
    """
    operations = checked(history)
    parts = Parts(operations, model)
    if order is None:
        order = claimed_order.claimed_order(operations, parts.effects)
    refuted = claimed_order.refutation(operations, parts.effects, model.initial, order) if order is not None else ""
    if refuted is None:
        return Judgement(OK, len(operations), {WITNESS: 1})
    return _Trial(parts, budget or Budget(), refuted).judge()


class _Trial:
    """The check of one history without a correct order."""

    def __init__(self, parts: Parts, budget: Budget, refuted: str) -> None:
        self._parts = parts
        self._budget = budget
        self._refuted = refuted
        self._decided_by: Counter[str] = Counter()

    def judge(self) -> Judgement:
        """Check single keys first: a violation there is found sooner, and is easier to explain."""
        tied = self._parts.tied()
        undecided: list[tuple[str, ...]] = []
        for group in (self._parts.single(), tied):
            violated, given_up = self._decide({keys: tidy(self._parts.part(keys)) for keys in group})
            if violated:
                evidence = Evidence(self._parts, violated, self._known_illegal)
                return self._judgement(VIOLATED, counterexample=evidence.counterexample())
            undecided += given_up
        in_ties = {(key,) for keys in tied for key in keys}  # the verdict on tied keys holds for each of them
        undecided = [keys for keys in undecided if keys not in in_ties]
        return self._judgement(UNKNOWN, tuple(undecided)) if undecided else self._judgement(OK)

    def _decide(self, parts: dict[tuple[str, ...], Partition]) -> tuple[tuple[str, ...] | None, list[tuple[str, ...]]]:
        """The keys of the first part that is not linearizable, and the keys of all parts that are given up."""
        for stage, decide in ((ZONES, zones.linearizable_by_zones), (SWEEP, self._sweep)):
            for keys, part in list(parts.items()):
                is_legal = decide(part)
                if is_legal is not None:
                    self._decided_by[stage] += 1
                    del parts[keys]
                if is_legal is False:
                    return keys, []
        return self._search(parts)

    def _sweep(self, part: Partition) -> bool | None:
        return state_sweep.linearizable_by_sweep(part, self._budget.sweep)

    def _search(self, parts: dict[tuple[str, ...], Partition]) -> tuple[tuple[str, ...] | None, list[tuple[str, ...]]]:
        searches = {keys: Search(part) for keys, part in parts.items()}
        nodes = 0  # of searches that have ended
        for max_nodes in self._budget.search_rounds:
            for keys, search in list(searches.items()):
                spent = nodes + sum(other.nodes for other in searches.values())
                is_legal = search.go_on(min(max_nodes, search.nodes + self._budget.search_nodes - spent))
                if is_legal is not None:
                    self._decided_by[SEARCH] += 1
                    nodes += searches.pop(keys).nodes
                if is_legal is False:
                    return keys, []
        return None, list(searches)

    def _known_illegal(self, part: Partition) -> bool:
        """Whether a part is proven not to be linearizable, within the budget."""
        is_legal = zones.linearizable_by_zones(part)
        if is_legal is None:
            is_legal = self._sweep(part)
        if is_legal is None:
            is_legal = Search(part).go_on(self._budget.search_rounds[-1])
        return is_legal is False

    def _judgement(
        self,
        verdict: Literal["ok", "violated", "unknown"],
        undecided: tuple[tuple[str, ...], ...] = (),
        counterexample: Counterexample | None = None,
    ) -> Judgement:
        operations = len(self._parts.history)
        return Judgement(
            verdict,
            operations,
            decided_by=dict(self._decided_by),
            counterexample=counterexample,
            undecided=undecided,
            order=self._refuted,
        )
