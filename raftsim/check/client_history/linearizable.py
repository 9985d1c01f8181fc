"""Whether a history is linearizable, and the few operations that show that it is not."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Final, Literal

from raftsim.check.client_history import decision_procedures
from raftsim.check.client_history.decision_procedures import GaveUp, Limits, Search, Sweep
from raftsim.check.client_history.independent_histories import Partition, Parts, tidy
from raftsim.check.client_history.models import OK, UNKNOWN, VIOLATED, Counterexample, Judgement, Model, Value
from raftsim.check.client_history.operation import Operation, checked
from raftsim.check.ddmin import ddmin

# Evidence for a violation of linearizability: the shortest prefix that violates it, and the possible states before its
# end.

LIMITS: Final = Limits(configurations=20_000)


class Evidence:
    """For the part of `keys`, which is not linearizable. `violated`: whether a tidied part is proven not to be
    linearizable.
    """

    def __init__(self, parts: Parts, keys: tuple[str, ...], violated: Callable[[Partition], bool]) -> None:
        self._operations = [parts.history[number] for number in parts.operations(keys)]
        self._returns = sorted((o.returned, n) for n, o in enumerate(self._operations) if o.returned is not None)
        self._parts = parts
        self._keys = keys
        self._violated = violated

    def counterexample(self) -> Counterexample:
        """The history up to the first return that no order allows."""
        first = self._first_illegal()
        prefix = self._until(first)
        return Counterexample(
            keys=self._keys,
            prefix=tuple(prefix),
            last=self._operations[self._returns[first - 1][1]],
            states=self._states(first - 1, prefix),
            pending=tuple(operation for operation in prefix if operation.returned is None),
        )

    def _first_illegal(self) -> int:
        """The number of returns after which the history is illegal; it stays so, because a history only grows.

        A sweep finds how far it is certainly legal. If the sweep gave up, the rest is found by doubling and halving.
        """
        sweep = Sweep(tidy(self._part(self._operations)), LIMITS, foresee=False)
        with suppress(GaveUp):
            sweep.run()
        legal, stride = sweep.returns, 1
        while legal + stride < len(self._returns) and not self._is_illegal(legal + stride):
            legal, stride = legal + stride, 2 * stride
        illegal = min(legal + stride, len(self._returns))
        while illegal - legal > 1:
            middle = (legal + illegal) // 2
            legal, illegal = (legal, middle) if self._is_illegal(middle) else (middle, illegal)
        return illegal

    def _is_illegal(self, count: int) -> bool:
        return self._violated(tidy(self._part(self._until(count))))

    def _states(self, count: int, prefix: Sequence[Operation]) -> tuple[Mapping[str, Value], ...] | None:
        """All possible states after `count` returns, if the calls of `prefix` are known."""
        known = {number for _, number in self._returns[:count]}
        before = [o if n in known else _pending(o) for n, o in enumerate(prefix)]
        part = self._part(before)
        for rename in (False, True):  # first with the names of all values; without them if those are too many
            sweep = Sweep(tidy(part, leave_out=False, rename=rename), LIMITS)
            with suppress(GaveUp):
                states = sweep.states() if sweep.run() else frozenset()
                return tuple(sorted((dict(zip(self._keys, state, strict=True)) for state in states), key=repr))
        return None

    def _until(self, count: int) -> list[Operation]:
        """The operations as they were known at the `count`th return."""
        if count == 0:
            return []
        end = self._returns[count - 1]
        return [
            operation if operation.returned is None or (operation.returned, number) <= end else _pending(operation)
            for number, operation in enumerate(self._operations)
            if operation.called <= end[0]
        ]

    def _part(self, operations: Sequence[Operation]) -> Partition:
        return Parts(operations, self._parts.model, self._parts.keys).part(self._keys)


def _pending(operation: Operation) -> Operation:
    return replace(operation, output=None, returned=None)


# The linearizability checker (Herlihy and Wing 1990): the cheapest stages first, and never a guess.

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
        order = decision_procedures.claimed_order(operations, parts.effects)
    refuted = (
        decision_procedures.refutation(operations, parts.effects, model.initial, order) if order is not None else ""
    )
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
        for stage, decide in ((ZONES, decision_procedures.linearizable_by_zones), (SWEEP, self._sweep)):
            for keys, part in list(parts.items()):
                is_legal = decide(part)
                if is_legal is not None:
                    self._decided_by[stage] += 1
                    del parts[keys]
                if is_legal is False:
                    return keys, []
        return self._search(parts)

    def _sweep(self, part: Partition) -> bool | None:
        return decision_procedures.linearizable_by_sweep(part, self._budget.sweep)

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
        is_legal = decision_procedures.linearizable_by_zones(part)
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
        return Judgement(verdict, operations, dict(self._decided_by), counterexample, undecided, self._refuted)


# Reduces a history that is not linearizable to the few operations that prove it, so that a person can check them.


def fewest(counterexample: Counterexample, model: Model) -> list[Operation]:
    """A part of the counterexample that is not linearizable by itself; its last operation is the impossible one.

    A write may be left out only if no remaining operation found its value, or the rest would be wrong for another
    reason. All writes are kept if a remaining operation reports a value that it did *not* find.
    """
    others = [operation for operation in counterexample.prefix if operation is not counterexample.last]
    effects = {id(operation): model.effect(operation, counterexample.keys) for operation in counterexample.prefix}
    written = {effects[id(operation)].sets for operation in others}

    def shows(part: Sequence[Operation]) -> bool:
        kept = [effects[id(operation)] for operation in (*part, counterexample.last)]
        needed = written if any(one.misses for one in kept) else written & {fact for one in kept for fact in one.finds}
        if not needed <= {one.sets for one in kept} | {None}:
            return False
        return linearizable([*part, counterexample.last], model).verdict == VIOLATED

    return [*ddmin(others, shows), counterexample.last]
