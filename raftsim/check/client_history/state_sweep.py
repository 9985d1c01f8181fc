"""Decide linearizability in a single pass over a part's calls and returns, tracking all possible states.

A configuration is a state plus the set of pending operations that have taken effect. When an operation returns, each
configuration that doesn't include it yet is extended with pending operations until it does. The cost depends on the
number of concurrent operations, not on the length of the history. Three pruning rules keep the set small:

- A read-only operation takes effect as early as possible, which doesn't rule out any order.
- Identical indeterminate operations take effect in call order.
- A configuration is redundant if another configuration has the same state and the same completed operations, but has
  used only a subset of its indeterminate operations.

In addition, no configuration overwrites a value that a remaining operation reads (see `readers_by_fact` in
simplify.py).
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Final

from raftsim.check.client_history.independent_histories import Partition, State, Step
from raftsim.check.client_history.models import Fact
from raftsim.check.client_history.simplify import readers_by_fact

_CALL: Final = 0
_RETURN: Final = 1
_INFERRED: Final = 2  # sorts after the return that it's inferred from

# (state, bitmask of completed operations that took effect, bitmask of indeterminate operations that took effect)
Configuration = tuple[State, int, int]


@dataclass(frozen=True, slots=True)
class Limits:
    """Limits on a sweep. They're counts rather than timeouts, so the verdict is the same on every machine."""

    configurations: int = 2_000  # per return
    steps: int = 1_000_000  # total operations tried


class LimitReached(Exception):
    """The sweep reached one of its limits."""


def linearizable_by_sweep(part: Partition, limits: Limits) -> bool | None:
    """Return whether a simplified part is linearizable, or None if a limit was reached."""
    try:
        return Sweep(part, limits).run()
    except LimitReached:
        return None


class Sweep:
    """A sweep over one part. `returns` counts the returns processed so far, up to which the part is linearizable.

    If `look_ahead` is false, the sweep ignores later reads, so it continues for as long as the part is linearizable.
    """

    def __init__(self, part: Partition, limits: Limits, *, look_ahead: bool = True) -> None:
        self.returns = 0
        self._part = part
        self._limits = limits
        self._steps = 0
        self._configurations = Configurations()
        self._configurations.add((part.initial, 0, 0))
        self._bits: dict[int, int] = {}  # pending step number -> its bit, for steps that will return
        self._free: list[int] = []
        self._readers: dict[int, Step] = {}  # pending read-only steps, keyed by bit
        self._writers: dict[int, Step] = {}
        self._open: list[tuple[Step, int, int]] = []  # (step, its bit, bit of the previous identical step)
        self._last_equal: dict[tuple[object, ...], int] = {}
        readers = readers_by_fact(part) if look_ahead else {}
        self._future = {fact: len(steps) for fact, steps in readers.items()}  # readers that haven't been called yet
        self._pending: dict[Fact, int] = dict.fromkeys(readers, 0)  # bitmask of readers that haven't returned yet

    def run(self) -> bool:
        """Return whether the part is linearizable. Raises LimitReached."""
        for kind, step in _events(self._part):
            if kind == _CALL:
                self._call(step)
            elif not self._return(step):
                return False
            elif kind == _RETURN:
                self.returns += 1
        return True

    def states(self) -> frozenset[State]:
        """Return all possible final states. Call this after `run`. Raises LimitReached."""
        seen, _ = self._follow(bit=0)
        return seen.states()

    def _call(self, step: Step) -> None:
        if step.open:
            kind = (step.finds, step.misses, step.sets)
            bit = 1 << len(self._open)
            self._open.append((step, bit, self._last_equal.get(kind, 0)))
            self._last_equal[kind] = bit
            return
        bit = self._free.pop() if self._free else 1 << len(self._bits)
        self._bits[step.number] = bit
        for fact in step.finds:
            if fact in self._future:
                self._future[fact] -= 1
                self._pending[fact] |= bit
        if step.sets is not None:
            self._writers[bit] = step
            return
        self._readers[bit] = step
        old, self._configurations = self._configurations, Configurations()
        for state, forced, optional in old:
            self._configurations.add((state, forced if step.after(state) is None else forced | bit, optional))

    def _return(self, step: Step) -> bool:
        """Extend every configuration until `step` has taken effect. Return False if that's impossible."""
        bit = self._bits.pop(step.number)
        _, reached = self._follow(bit)
        self._free.append(bit)
        (self._readers if step.sets is None else self._writers).pop(bit)
        for fact in step.finds:
            if fact in self._pending:
                self._pending[fact] &= ~bit
        self._configurations = Configurations()
        for state, forced, optional in reached:
            self._configurations.add((state, forced & ~bit, optional))
        return len(reached) > 0

    def _follow(self, bit: int) -> tuple[Configurations, list[Configuration]]:
        """Return the configurations reachable up to operation `bit`, and those in which it has just taken effect."""
        seen = Configurations()
        reached = []
        todo = list(self._configurations)
        for configuration in todo:
            seen.add(configuration)
        while todo:
            configuration = todo.pop()
            if configuration[1] & bit:
                reached.append(configuration)
            else:
                todo.extend(after for after in self._successors(configuration) if seen.add(after))
                if len(seen) > self._limits.configurations or self._steps > self._limits.steps:
                    raise LimitReached
        return seen, reached

    def _successors(self, configuration: Configuration) -> Iterable[Configuration]:
        state, forced, optional = configuration
        for bit, step in self._writers.items():
            if not forced & bit:
                after = step.after(state)
                self._steps += 1
                if after is not None and self._may_overwrite(state, step, forced | bit):
                    yield after, self._absorb(after, forced | bit), optional
        for step, bit, equal_before in self._open:
            if not optional & bit and optional & equal_before == equal_before:
                after = step.after(state)
                self._steps += 1
                if after is not None and after != state and self._may_overwrite(state, step, forced):
                    yield after, self._absorb(after, forced), optional | bit

    def _absorb(self, state: State, forced: int) -> int:
        """Apply every pending read-only step that is possible in `state`."""
        for bit, step in self._readers.items():
            if not forced & bit and step.after(state) is not None:
                forced |= bit
        return forced

    def _may_overwrite(self, state: State, step: Step, forced: int) -> bool:
        """Return whether `step` can overwrite its key, meaning that no remaining operation reads the current value."""
        assert step.sets is not None
        slot = step.sets[0]
        fact = (slot, state[slot])
        return not (self._future.get(fact) or self._pending.get(fact, 0) & ~forced)


def _events(part: Partition) -> list[tuple[int, Step]]:
    """Return the calls and returns in time order.

    A call sorts before a return with the same timestamp, because the two operations are concurrent.
    """
    events: list[tuple[float, int, int, Step]] = []
    for step in part.steps:
        events.append((step.called, _CALL, step.number, step))
        if not step.open:
            events.append((step.returned, _INFERRED if step.inferred else _RETURN, step.number, step))
    events.sort(key=lambda event: event[:3])
    return [(kind, step) for _, kind, _, step in events]


class Configurations:
    """A set of configurations, pruned of those that differ from another only by using more indeterminate operations."""

    def __init__(self) -> None:
        self._optional: dict[tuple[State, int], list[int]] = {}
        self._count = 0

    def __len__(self) -> int:
        return self._count

    def __iter__(self) -> Iterator[Configuration]:
        for (state, forced), masks in self._optional.items():
            for optional in masks:
                yield state, forced, optional

    def add(self, configuration: Configuration) -> bool:
        """Add a configuration, or return False if it's redundant."""
        state, forced, optional = configuration
        masks = self._optional.get((state, forced))
        if masks is None:
            self._optional[state, forced] = [optional]
            self._count += 1
            return True
        if any(mask & ~optional == 0 for mask in masks):
            return False
        remaining = [mask for mask in masks if optional & ~mask]
        self._count += 1 + len(remaining) - len(masks)
        remaining.append(optional)
        self._optional[state, forced] = remaining
        return True

    def states(self) -> frozenset[State]:
        return frozenset(state for state, _ in self._optional)
