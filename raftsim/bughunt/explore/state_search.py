"""The breadth-first search over all states of a cluster. The first violation that it finds has the shortest story."""

from __future__ import annotations

from array import array
from collections.abc import Callable
from dataclasses import dataclass, field

from raftsim.bughunt.explore.bounds import Bounds
from raftsim.bughunt.explore.cluster_states import Action, World, Worlds
from raftsim.bughunt.explore.invariants import Seen, Violation, notice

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
        result = Result()
        level = [self.worlds.first()]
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
        least = self.worlds.prints.least(world.print)
        left = self._left(world)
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
