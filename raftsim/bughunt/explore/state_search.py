"""The breadth-first search over all states of a cluster. The first violation that it finds has the shortest story."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Final

from raftsim.bughunt.explore.cluster_states import LEADER, Action, Bounds, Seen, Violation, World, Worlds, notice
from raftsim.bughunt.explore.server_transitions import View

Report = Callable[[int, int, int], None]


@dataclass(slots=True)
class Result:
    """`states`: the number of different states. `steps`: the number of steps; most lead to a known state. `complete`:
    all states within the bounds were explored. `story`: the actions that lead to `violation`, with the state before
    each."""

    states: int = 1
    steps: int = 0
    depth: int = 0
    complete: bool = False
    seen: Seen = field(default_factory=dict)
    violation: Violation | None = None
    story: list[tuple[World, Action]] = field(default_factory=list)


class Explorer:
    """One exploration. `reduced`: skip states that another one covers: see `forget_unread` and, if `covering`,
    `_covered`. `unexplored`: after the run, the states whose steps were not explored."""

    def __init__(self, bounds: Bounds, *, reduced: bool = True, covering: bool = True) -> None:
        self.worlds = Worlds(bounds, reduced=reduced)
        self.bounds = bounds
        self._covered = _covered(bounds, covering=reduced and covering)
        self._begin()

    def _begin(self) -> None:
        """Forget all states."""
        self.unexplored: list[World] = []
        # for each known state: the remaining bounds with which it need not be explored again, as a set of bits
        self._known: dict[int, int] = {}
        # for each state, by number: the state before it on the first path to it, and the index of the action there
        self._parents = array("I", [0])
        self._choices = array("H", [0])

    def run(self, report: Report | None = None) -> Result:
        """Explore. `report` gets the depth and the numbers of states and steps after every level of the search.

        The search is repeated while it has forgotten messages that matter, unless there are too many states anyway.
        """
        result = self._search(report)
        while (result.complete or result.violation) and self.worlds.await_reactions():
            self._begin()
            result = self._search(report)
        return result

    def _search(self, report: Report | None) -> Result:
        result, level = Result(), [self.worlds.first()]
        self._is_new(level[0])
        while level and result.violation is None and result.states <= self.bounds.max_states:
            level = self._next_level(level, result)
            result.depth += 1
            if report is not None:
                report(result.depth, result.states, result.steps)
        self.unexplored = level
        result.complete = not level and result.violation is None
        return result

    def _next_level(self, level: list[World], result: Result) -> list[World]:
        following: list[World] = []
        level.reverse()
        while level:
            world = level.pop()  # frees its memory
            for choice, action in enumerate(self.worlds.actions(world)):
                after = self.worlds.after(world, action)
                if isinstance(after, Violation):
                    result.violation = after
                    result.story = [*self._story(world.number), (world, action)]
                    return following
                if after is not None:
                    result.steps += 1
                    self._meet(world, choice, action, after, following, result)
        return following

    def _meet(
        self, world: World, choice: int, action: Action, after: World, following: list[World], result: Result
    ) -> None:
        if not self._is_new(after):
            return
        after.number = len(self._parents)
        self._parents.append(world.number)
        self._choices.append(choice)
        following.append(after)
        result.states += 1
        if action.step is not None and (world.servers[action.place] != after.servers[action.place]):
            views = self.worlds.views(world), self.worlds.views(after)
            notice(result.seen, after.history, *views, action.place, result.depth + 1)

    def _is_new(self, world: World) -> bool:
        """Whether neither this state was explored before nor the same one with more of the bounds left."""
        least, left = self.worlds.prints.least(world.print), self._left(world)
        known = self._known.get(least, 0)
        if known >> left & 1:
            return False
        self._known[least] = known | self._covered[left]
        return True

    def _left(self, world: World) -> int:
        """The remaining crashes and entries as one number."""
        return world.crashes * (self.bounds.entries + 1) + world.entries

    def _story(self, number: int) -> list[tuple[World, Action]]:
        """The path to the state with this number. It repeats the recorded actions from the first state on."""
        choices = []
        while number:
            choices.append(self._choices[number])
            number = self._parents[number]
        story = []
        here: World | Violation | None = self.worlds.first()
        for choice in reversed(choices):
            assert isinstance(here, World)
            action = self.worlds.actions(here)[choice]
            story.append((here, action))
            here = self.worlds.after(here, action)
        return story


def _covered(bounds: Bounds, *, covering: bool) -> list[int]:
    """For each value of `_left`, the set of values that it covers, as bits.

    A state with more crashes and entries left allows every run that it allows with fewer, and no invariant looks at the
    bounds. So an explored state need not be explored again with fewer left. The shortest story is still found: in a
    breadth-first search the state with more left comes first.
    """
    lefts = [(crashes, entries) for crashes in range(bounds.crashes + 1) for entries in range(bounds.entries + 1)]
    if not covering:
        return [1 << place for place in range(len(lefts))]
    return [
        sum(1 << place for place, less in enumerate(lefts) if less[0] <= left[0] and less[1] <= left[1])
        for left in lefts
    ]


# Finds dead ends: states from which no run reaches a goal any more, such as electing a leader.
#
# A goal need not be reached in every run: a run in which no message is delivered reaches none. But from every state,
# some run must reach it. The search records all steps between states and follows them backwards from the states in
# which the goal is reached. The states that it does not mark are dead ends.
#
# Only states in which every server may still start an election count. Otherwise the bounds would make dead ends. A
# recorded step takes about 12 bytes and a state 250 bytes; the states themselves are not kept.


@dataclass(frozen=True, slots=True)
class Goal:
    """`holds`: whether a state has reached the goal. `condition`: the same as a condition of a scenario."""

    name: str
    holds: Callable[[Sequence[View]], bool]
    condition: str


def _led(views: Sequence[View]) -> bool:
    return any(view.role == LEADER for view in views)


def _settled(views: Sequence[View]) -> bool:
    """All servers have committed the same log, and the leader has committed an entry of its own term."""
    first = views[0]
    same = all(view.log == first.log and view.commit == len(first.log) for view in views)
    return same and any(view.role == LEADER and view.log[-1] == view.term for view in views)


GOALS: Final = (
    Goal("a leader can still be elected", _led, "{leader: one}"),
    Goal("all logs can still be committed everywhere", _settled, "{converged: true}"),
)


class Mapper(Explorer):
    """An exploration that records every step and looks for dead ends at the end."""

    def __init__(self, bounds: Bounds, *, reduced: bool = True) -> None:
        # A state with more crashes left does not cover one with fewer: a crash may be the only way to the goal.
        super().__init__(bounds, reduced=reduced, covering=False)
        self.goal: Goal | None = None  # the goal that cannot be reached from the end of the story

    def _begin(self) -> None:
        super()._begin()
        self._numbers: dict[int, int] = {}
        self._sources, self._targets = array("I"), array("I")
        self._reached = [bytearray() for _ in GOALS]
        self._asked = bytearray()

    def run(self, report: Report | None = None) -> Result:
        result = super().run(report)
        if result.violation is None:
            self._look_for_dead_ends(result)
        return result

    def _meet(
        self, world: World, choice: int, action: Action, after: World, following: list[World], result: Result
    ) -> None:
        super()._meet(world, choice, action, after, following, result)
        self._sources.append(world.number)
        self._targets.append(self._numbers[self._key(after)])

    def _is_new(self, world: World) -> bool:
        key = self._key(world)
        if key in self._numbers:
            return False
        self._numbers[key] = len(self._numbers)
        views = self.worlds.views(world)
        for goal, reached in zip(GOALS, self._reached, strict=True):
            reached.append(goal.holds(views))
        self._asked.append(max(view.term for view in views) < self.bounds.terms)
        return True

    def _key(self, world: World) -> int:
        lefts = (self.bounds.crashes + 1) * (self.bounds.entries + 1)
        return self.worlds.prints.least(world.print) * lefts + self._left(world)

    def _look_for_dead_ends(self, result: Result) -> None:
        """Report the first dead end. States that were not explored count as reaching the goal."""
        back = _Backwards(self._sources, self._targets, len(self._numbers))
        for goal, reached in zip(GOALS, self._reached, strict=True):
            for world in self.unexplored:
                reached[world.number] = True
            back.mark(reached)
            dead_end = next((number for number, asked in enumerate(self._asked) if asked > reached[number]), None)
            if dead_end is not None:
                result.complete, self.goal = False, goal
                result.violation = Violation(goal.name, "not from here, whatever happens")
                result.story = self._story(dead_end)
                return


class _Backwards:
    """The steps by target: the steps to state `n` come from `_sources[_first[n]:_first[n + 1]]`."""

    def __init__(self, sources: array[int], targets: array[int], states: int) -> None:
        self._first = array("Q", bytes(8 * (states + 2)))
        for target in targets:
            self._first[target + 2] += 1
        for state in range(2, states + 2):
            self._first[state] += self._first[state - 1]
        self._sources = array("I", bytes(4 * len(sources)))
        for source, target in zip(sources, targets, strict=True):
            self._sources[self._first[target + 1]] = source
            self._first[target + 1] += 1

    def mark(self, reached: bytearray) -> None:
        """Mark all states from which a run leads to a marked state."""
        waiting = [number for number, mark in enumerate(reached) if mark]
        while waiting:
            number = waiting.pop()
            for source in self._sources[self._first[number] : self._first[number + 1]]:
                if not reached[source]:
                    reached[source] = True
                    waiting.append(source)
