"""The linearizability checker (Herlihy and Wing 1990).

It tries the cheapest stages first, and reports an undecided history as unknown.
"""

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
from raftsim.check.client_history.simplify import simplify
from raftsim.check.client_history.state_sweep import Limits
from raftsim.check.client_history.verdict import OK, UNKNOWN, VIOLATED, CheckResult, Counterexample

WITNESS: Final = "witness"
ZONES: Final = "zones"
SWEEP: Final = "sweep"
SEARCH: Final = "search"


@dataclass(frozen=True, slots=True)
class Budget:
    """Limits on the work that `linearizable` does before it gives up with UNKNOWN.

    To search longer, raise `search_rounds` and `search_nodes`. `search_rounds` limits the states that each round visits
    for a group of keys. `search_nodes` limits the total, and therefore the memory.

    The limits are counts rather than timeouts, so the verdict is the same on every machine.
    """

    sweep: Limits = field(default_factory=Limits)  # per part
    search_rounds: tuple[int, ...] = (10_000, 100_000, 400_000)  # nodes per part in each round-robin pass
    search_nodes: int = 800_000  # total across all parts; visited nodes are memoized, so this bounds memory


def linearizable(
    history: Iterable[Operation], model: Model, *, order: Sequence[int] | None = None, budget: Budget | None = None
) -> CheckResult:
    """Check whether `history` is linearizable.

    A history is linearizable if it could have come from a system in which each operation takes effect atomically at
    some point between its call and its return.

    `order` lists the operation numbers in the order that the system claims they took effect. By default, operations are
    ordered by `index`. This order is replayed first, and if it's valid, the history is linearizable. Otherwise, the
    checker searches for another order, within the limits of `budget`.

    Raises ValueError if the history is invalid, because the model doesn't support one of its functions or an operation
    returned before it was called.
    """
    operations = checked(history)
    parts = Parts(operations, model)
    if order is None:
        order = claimed_order.claimed_order(operations, parts.effects)
    order_error = claimed_order.refutation(operations, parts.effects, model.initial, order) if order is not None else ""
    if order_error is None:
        return CheckResult(OK, len(operations), {WITNESS: 1})
    return _HistoryCheck(parts, budget or Budget(), order_error).run()


class _HistoryCheck:
    """A linearizability check for a history that has no valid claimed order."""

    def __init__(self, parts: Parts, budget: Budget, order_error: str) -> None:
        self._parts = parts
        self._budget = budget
        self._order_error = order_error
        self._decided_by: Counter[str] = Counter()

    def run(self) -> CheckResult:
        """Check the history, starting with single keys, where violations are faster to find and easier to explain."""
        tied = self._parts.tied()
        undecided: list[tuple[str, ...]] = []
        for group in (self._parts.single(), tied):
            violated, over_budget = self._decide({keys: simplify(self._parts.part(keys)) for keys in group})
            if violated:
                evidence = Evidence(self._parts, violated, self._known_illegal)
                return self._result(VIOLATED, counterexample=evidence.counterexample())
            undecided += over_budget
        tied_keys = {
            (key,) for keys in tied for key in keys
        }  # the verdict for a group of tied keys covers each of them
        undecided = [keys for keys in undecided if keys not in tied_keys]
        return self._result(UNKNOWN, tuple(undecided)) if undecided else self._result(OK)

    def _decide(self, parts: dict[tuple[str, ...], Partition]) -> tuple[tuple[str, ...] | None, list[tuple[str, ...]]]:
        """Return the keys of the first non-linearizable part, and the keys of every part that exceeded the budget."""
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
        nodes = 0  # nodes visited by finished searches
        for max_nodes in self._budget.search_rounds:
            for keys, search in list(searches.items()):
                spent = nodes + sum(other.nodes for other in searches.values())
                is_legal = search.resume(min(max_nodes, search.nodes + self._budget.search_nodes - spent))
                if is_legal is not None:
                    self._decided_by[SEARCH] += 1
                    nodes += searches.pop(keys).nodes
                if is_legal is False:
                    return keys, []
        return None, list(searches)

    def _known_illegal(self, part: Partition) -> bool:
        """Return whether a part can be proven non-linearizable within the budget."""
        is_legal = zones.linearizable_by_zones(part)
        if is_legal is None:
            is_legal = self._sweep(part)
        if is_legal is None:
            is_legal = Search(part).resume(self._budget.search_rounds[-1])
        return is_legal is False

    def _result(
        self,
        verdict: Literal["ok", "violated", "unknown"],
        undecided: tuple[tuple[str, ...], ...] = (),
        counterexample: Counterexample | None = None,
    ) -> CheckResult:
        operations = len(self._parts.history)
        return CheckResult(
            verdict,
            operations,
            decided_by=dict(self._decided_by),
            counterexample=counterexample,
            undecided=undecided,
            order=self._order_error,
        )
