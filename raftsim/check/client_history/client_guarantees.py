"""Check the guarantees that don't require a search: reads are fresh, and writes are neither lost nor applied twice."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from raftsim.check.client_history.models import Fact, Model, Value
from raftsim.check.client_history.operation import Operation, checked, shown
from raftsim.check.violation import Violation

LINEARIZABILITY: Final = "linearizability"
PHANTOM: Final = "no phantoms"
READ_YOUR_WRITES: Final = "read your writes"
MONOTONIC_READS: Final = "monotonic reads"
FRESH_READS: Final = "fresh reads"
DURABILITY: Final = "durability"
EXACTLY_ONCE: Final = "exactly once"
# All invariants on client histories. The first is checked by linearizable.py.
HISTORY_RULES: Final[Mapping[str, str]] = {
    LINEARIZABILITY: "to clients, the cluster behaves like a single server that handles one request at a time",
    PHANTOM: "a client only reads values that were actually written",
    READ_YOUR_WRITES: "a client never reads a value older than its own last write",
    MONOTONIC_READS: "a client never reads a value older than one it has already read",
    FRESH_READS: "a client never reads a value older than one that another client has already written or read",
    DURABILITY: "no acknowledged command is lost",
    EXACTLY_ONCE: "every write takes effect exactly once, at a unique index",
}

Seen = tuple[Fact, Operation]  # a value and the operation that wrote or read it


def violated_guarantees(
    history: list[Operation], final: Mapping[str, Value], at: float, model: Model
) -> list[Violation]:
    """Return the violations of every guarantee in this module.

    `final` holds the value of each key at time `at`, after all operations have finished.
    """
    return [*freshness(history, model), *exactly_once(history, model), *lost_writes(history, final, at, model)]


class Freshness:
    """Checks each read in O(1) as it returns. This is a weak form of linearizability that pinpoints the stale read.

    Pass every operation to `called`, and again to `returned` once it completes, both in time order.

    A value becomes obsolete when an operation that was called after the value became known writes or reads a different
    value. Once *that* operation returns, no subsequently called operation may read the old value. This applies both to
    the same client (read your writes, monotonic reads) and to any other. Only values that are written exactly once are
    checked, because they can't reappear.
    """

    def __init__(self, model: Model) -> None:
        self._model = model
        self._writes: dict[Fact, int] = {}  # how many calls have written each value
        self._known: dict[Fact, float] = {}  # time of the first response that revealed each value
        # For each key, the two distinct values from the most recently called operations.
        self._newest: dict[str, list[Seen]] = {}
        self._floors: dict[str, list[Seen]] = {}  # For each process, the key's newest values at the time of its call.

    def called(self, operation: Operation) -> None:
        """Record an operation's call. Its output is ignored until it returns."""
        self._floors[operation.process] = self._newest.get(operation.key, [])
        sets = self._model.effect(operation, (operation.key,)).sets
        if sets is not None:
            self._writes[sets] = self._writes.get(sets, 0) + 1

    def returned(self, operation: Operation) -> Violation | None:
        """Record an operation's response, and return a violation if the response is wrong."""
        floor = self._floors.pop(operation.process, [])
        if operation.returned is None or self._model.keys(operation) != (operation.key,):
            return None
        effect = self._model.effect(operation, (operation.key,))
        violation = self._check_read(effect.finds[0], operation, floor) if effect.finds else None
        facts = (*effect.finds, effect.sets) if effect.sets else effect.finds
        for fact in facts:
            if fact[1] is not None:
                self._known.setdefault(fact, operation.returned)
                self._newest[operation.key] = _newest(self._newest.get(operation.key, []), (fact, operation))
        return violation

    def _check_read(self, fact: Fact, operation: Operation, floor: list[Seen]) -> Violation | None:
        assert operation.returned is not None
        if fact[1] is None:
            if not floor or (operation.key, None) in self._writes:
                return None
            newer: Operation | None = floor[0][1]
        elif fact not in self._writes and fact[1] != self._model.initial:
            return Violation(
                PHANTOM, operation.returned, operation.process, f"[{operation}] read a value that was never written"
            )
        else:
            newer = self._superseded_by(fact, floor)
        if newer is None:
            return None
        message = f"[{operation}] read {shown(fact[1])}, which was already stale after [{newer}]"
        return Violation(
            _violated_guarantee(operation, newer, self._model), operation.returned, operation.process, message
        )

    def _superseded_by(self, fact: Fact, floor: list[Seen]) -> Operation | None:
        """Return the operation in `floor` that had already made `fact` obsolete, or None."""
        if self._writes.get(fact) != 1:
            return None
        known = self._known.get(fact, float("inf"))
        return next((newer for other, newer in floor if other != fact and known < newer.called), None)


def freshness(history: Iterable[Operation], model: Model) -> list[Violation]:
    """Return all violations that `Freshness` finds in a finished history.

    Each process must run only one operation at a time.
    """
    events = []
    for number, operation in enumerate(history):
        events.append((operation.called, 0, number, operation))
        if operation.returned is not None:
            events.append((operation.returned, 1, number, operation))
    checker = Freshness(model)
    violations = []
    for _, is_return, _, operation in sorted(events, key=lambda event: event[:3]):
        if not is_return:
            checker.called(operation)
        elif violation := checker.returned(operation):
            violations.append(violation)
    return violations


def _newest(seen: list[Seen], new: Seen) -> list[Seen]:
    """Return the most recently called operations for up to two distinct values.

    A read can return at most one of these values, so the other value is always available for comparison.
    """
    best: dict[Fact, Seen] = {}
    for fact, operation in sorted([*seen, new], key=lambda pair: pair[1].called, reverse=True):
        best.setdefault(fact, (fact, operation))
    return list(best.values())[:2]


def _violated_guarantee(operation: Operation, newer: Operation, model: Model) -> str:
    if operation.process != newer.process:
        return FRESH_READS
    writes = model.effect(newer, (newer.key,)).sets is not None
    return READ_YOUR_WRITES if writes else MONOTONIC_READS


@dataclass(slots=True)
class _Write:
    operation: Operation
    value: Value
    index: int
    known: float | None  # time of the first response showing that the write took effect
    observed_as: str = "acknowledged"

    def may_follow(self, other: _Write) -> bool:
        if self.index and other.index:
            return self.index > other.index
        return self.known is None or self.known >= other.operation.called


def lost_writes(history: Iterable[Operation], final: Mapping[str, Value], at: float, model: Model) -> list[Violation]:
    """Return a violation for each write that is missing from `final`.

    `final` holds the value of each key at time `at`, when no operation was in progress. Every write that was
    acknowledged or read must either still be there or have been overwritten. This applies only to values that are
    written exactly once. A write is missing if the key's final value can't have come after it, because that value has a
    lower index or was written before the write was called.
    """
    violations = []
    for key, writes in sorted(_writes(checked(history), model).items()):
        value = final.get(key)
        final_writes = [write for write in writes if write.value == value]
        if not final_writes and value is not None:
            violations.append(Violation(DURABILITY, at, "", f"{key!r} holds {shown(value)}, which was never written"))
            continue
        for write in writes:
            must_persist = write.known is not None and write.value not in {None, value}
            if must_persist and not any(other.may_follow(write) for other in final_writes):
                violations.append(_lost(key, value, write, at))
    return violations


def _writes(history: list[Operation], model: Model) -> dict[str, list[_Write]]:
    """Return all writes, including deletes, grouped by key."""
    writes: dict[str, list[_Write]] = {}
    reads: dict[Fact, float] = {}
    for operation in history:
        if operation.function != "list":
            effect = model.effect(operation, (operation.key,))
            if effect.sets is not None:
                write = _Write(operation, effect.sets[1], operation.index, operation.returned)
                writes.setdefault(operation.key, []).append(write)
            if operation.returned is not None:
                for fact in effect.finds:
                    reads[fact] = min(operation.returned, reads.get(fact, operation.returned))
    for key, key_writes in writes.items():
        for write in key_writes:
            read = reads.get((key, write.value))
            if write.value is not None and read is not None and (write.known is None or read < write.known):
                write.known = read
                write.observed_as = "read"
    return writes


def _lost(key: str, value: Value, write: _Write, at: float) -> Violation:
    index = f" at index {write.index}" if write.index else ""
    message = (
        f"the write of {shown(write.value)} was {write.observed_as} at {write.known:.6f} s{index} "
        f"but lost by {at:.6f} s: {key!r} holds {shown(value)}"
    )
    return Violation(DURABILITY, at, write.operation.process, message)


def exactly_once(history: Iterable[Operation], model: Model) -> list[Violation]:
    """Return a violation for each write that took effect twice or shares an index with another write.

    Pass the operations in the order they returned. This applies only to values that are written exactly once, and to
    operations that report the index of the value they wrote or read. It takes O(1) time per operation.
    """
    index_by_fact: dict[Fact, tuple[int, Operation]] = {}
    fact_by_index: dict[int, tuple[Fact, Operation]] = {}
    replaced_by: dict[Fact, Operation] = {}  # the check-and-set that replaced a value
    failures: list[tuple[Operation, str]] = []  # Each item is an operation and the prefix of its violation message.
    for operation in history:
        if operation.returned is None or model.keys(operation) != (operation.key,):
            continue
        effect = model.effect(operation, (operation.key,))
        fact = effect.sets or next(iter(effect.finds), None)
        if effect.sets and effect.finds and effect.finds[0][1] is not None:
            first = replaced_by.setdefault(effect.finds[0], operation)
            if first is not operation:
                failures.append(
                    (operation, f"{_describe_fact(effect.finds[0])} was replaced twice, by [{first}] and by")
                )
        if fact is None or fact[1] is None or not operation.index:
            continue
        index, first = index_by_fact.setdefault(fact, (operation.index, operation))
        if index != operation.index:
            failures.append(
                (operation, f"{_describe_fact(fact)} is at index {index} according to [{first}], which contradicts")
            )
        other, first = fact_by_index.setdefault(operation.index, (fact, operation))
        if other != fact:
            failures.append(
                (
                    operation,
                    f"index {operation.index} holds {_describe_fact(other)} according to [{first}], which contradicts",
                )
            )
    return [_repeated(operation, prefix) for operation, prefix in failures]


def _describe_fact(fact: Fact) -> str:
    return f"value {shown(fact[1])} of key {fact[0]!r}"


def _repeated(operation: Operation, prefix: str) -> Violation:
    assert operation.returned is not None
    index = f" at index {operation.index}" if operation.index else ""
    return Violation(EXACTLY_ONCE, operation.returned, operation.process, f"{prefix} [{operation}{index}]")
