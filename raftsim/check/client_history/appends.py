"""Check histories of strings that support `append`, as in Porcupine's key-value model.

The other checkers need to know the value that each operation leaves behind, but an append's result depends on the
order. This search tracks a value only while it's a prefix of something that was read. All other values are equivalent,
because no read can succeed until the next `put`. Values are JSON strings, and None is the same as "".
"""

import json
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import replace
from math import inf
from typing import Final, NamedTuple

from raftsim.check.client_history.operation import Operation
from raftsim.check.client_history.verdict import OK, UNKNOWN, VIOLATED

MAX_SEARCH_STEPS: Final = 3_000_000  # for the whole history
_FIRST_ROUND_STEPS: Final = 100_000  # per key, so that one hard key doesn't hide a violation in another

_Value = tuple[int, int] | None  # a prefix of a value that was read (its index and length), or None for any other
# (first completed step not yet linearized, bitmask of linearized steps from there on, bitmask of linearized
# indeterminate steps, value)
_Node = tuple[int, int, int, _Value]


class _Step(NamedTuple):
    called: float
    returned: float
    function: str
    text: str


def check_appends(history: Sequence[Operation]) -> tuple[str, list[Operation]]:
    """Return the verdict and, for a violation, one key's history up to a read that no order explains."""
    by_key: dict[str, list[Operation]] = {}
    for operation in history:
        by_key.setdefault(operation.key, []).append(operation)
    undecided = {key: _Search(operations) for key, operations in by_key.items()}
    remaining_steps = MAX_SEARCH_STEPS
    for round_steps in (_FIRST_ROUND_STEPS, MAX_SEARCH_STEPS):
        for key, search in list(undecided.items()):
            steps_before = search.steps
            is_legal = search.resume(min(round_steps, remaining_steps))
            remaining_steps -= search.steps - steps_before
            if is_legal is False:
                return VIOLATED, _illegal_prefix(by_key[key])
            if is_legal:
                del undecided[key]
    return UNKNOWN if undecided else OK, []


def _illegal_prefix(operations: Sequence[Operation]) -> list[Operation]:
    """Return the shortest prefix that is provably illegal, ending with the impossible read."""
    reads = sorted((each for each in operations if each.function == "get" and each.returned is not None), key=_end)
    writes = [operation for operation in operations if operation.function != "get"]

    def prefix(last: int) -> list[Operation]:
        end = _end(reads[last])
        started = [each if _end(each) <= end else replace(each, returned=None) for each in writes if each.called <= end]
        return [*sorted([*started, *reads[:last]], key=lambda operation: operation.called), reads[last]]

    def is_illegal(last: int) -> bool:
        return _Search(prefix(last)).resume(_FIRST_ROUND_STEPS) is False

    return prefix(bisect_right(range(len(reads) - 1), 0, key=is_illegal))


def _end(operation: Operation) -> float:
    return inf if operation.returned is None else operation.returned


class _Search:
    """A resumable depth-first search over one key's operations. `steps` counts the work done."""

    def __init__(self, operations: Sequence[Operation]) -> None:
        steps = sorted(
            _Step(each.called, _end(each), each.function, json.loads(each.argument or each.output or '""'))
            for each in operations
        )
        self._completed = [step for step in steps if step.returned != inf]
        self._results = sorted({step.text for step in self._completed if step.function == "get"})
        all_results = "\n".join(self._results)
        # An indeterminate write that no read saw might as well never have happened.
        self._open = [
            step for step in steps if step.returned == inf and step.function != "get" and step.text in all_results
        ]
        self._stack: list[_Node] = [(0, 0, 0, self._value_of(""))]
        self._seen = set(self._stack)
        self.steps = 0

    def resume(self, steps: int) -> bool | None:
        """Return whether the operations are linearizable, or None if that's undecided after this many more steps."""
        limit = self.steps + steps
        while self._stack:
            if self.steps >= limit:
                return None
            node = self._stack.pop()
            if node[0] == len(self._completed):
                return True
            unseen = [after for after in self._successors(node) if after not in self._seen]
            self._seen.update(unseen)
            self._stack += unseen
        return False

    def _successors(self, node: _Node) -> Iterator[_Node]:
        """Yield the nodes that follow from linearizing one more operation, with the most promising one last."""
        base, done, used, value = node
        text = None if value is None else self._results[value[0]][: value[1]]
        candidates, horizon = self._candidates(base, done)
        reads = [(offset, step) for offset, step in candidates if step.function == "get"]
        for offset, read in reads:
            if read.text == text:  # linearizing a read immediately doesn't rule out any order
                yield _node(base, done | 1 << offset, used, value)
                return
        if not all(self._can_reach(read, text, node) for _, read in reads):
            return
        for number, step in enumerate(self._open):
            self.steps += 1
            if step.called <= horizon and not used >> number & 1 and (after := self._after(step, text)):
                yield base, done, used | 1 << number, after
        writes = [(self._after(step, text), offset, step) for offset, step in candidates if step.function != "get"]
        writes.sort(key=lambda write: (write[0] is not None, -write[2].returned))
        yield from (_node(base, done | 1 << offset, used, after) for after, offset, _ in writes)

    def _candidates(self, base: int, done: int) -> tuple[list[tuple[int, _Step]], float]:
        """Return the completed steps that can be linearized next, and the upper bound on their call times."""
        horizon = inf
        candidates = []
        for offset, step in self._remaining(base, done):
            if step.called > horizon:
                break
            horizon = min(horizon, step.returned)
            candidates.append((offset, step))
        return candidates, horizon

    def _remaining(self, base: int, done: int) -> Iterator[tuple[int, _Step]]:
        for offset in range(len(self._completed) - base):
            self.steps += 1
            if not done >> offset & 1:
                yield offset, self._completed[base + offset]

    def _can_reach(self, read: _Step, text: str | None, node: _Node) -> bool:
        """Return whether appends could produce the read's result, from `text` or from a remaining `put`."""
        if text is not None and read.text.startswith(text):
            return True
        for _, step in self._remaining(node[0], node[1]):
            if step.called > read.returned:
                break
            if _starts(step, read):
                return True
        return any(_starts(step, read) for step in self._open)

    def _after(self, write: _Step, text: str | None) -> _Value:
        if write.function != "append":
            return self._value_of(write.text)
        return None if text is None else self._value_of(text + write.text)

    def _value_of(self, text: str) -> _Value:
        index = bisect_left(self._results, text)
        is_prefix = index < len(self._results) and self._results[index].startswith(text)
        return (index, len(text)) if is_prefix else None


def _starts(step: _Step, read: _Step) -> bool:
    """Return whether `step` replaces the value with a prefix of the read's result."""
    return step.function in ("put", "delete") and read.text.startswith(step.text)


def _node(base: int, done: int, used: int, value: _Value) -> _Node:
    while done & 1:
        done >>= 1
        base += 1
    return base, done, used, value
