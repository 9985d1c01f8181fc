"""Finds the moment when a failure became inevitable: the last one from which another future could still end well."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from raftsim.bughunt.shrink.other_future import Course, Otherwise, Turn
from raftsim.bughunt.shrink.shrinker import DoesNotFail, Tell

CHANCES: Final = 8  # random futures for each moment, each with and without the later steps
NOTHING_MORE: Final = "nothing more"  # the later steps are left out
OTHER_CHANCES: Final = "other chances"  # the later steps are the same, with other random numbers


@dataclass(frozen=True, slots=True)
class Moment:
    """A moment of a run, after so many events of its trace. `way`: a future that ends well; empty if none was found."""

    events: int
    way: str


class Search:
    """A search in the run of the scenario in `text` with `seed`, which has `failed`. Raises DoesNotFail.

    `play` is that of other_future.py, perhaps in a package with a planted bug. `runs` counts the runs so far.
    """

    def __init__(self, text: str, seed: int, play: Otherwise, tell: Tell) -> None:
        self._text = text
        self._seed = seed
        self._play = play
        self._tell = tell
        self.runs = 1
        self.failed: Course = play(text, seed, None)
        if not self.failed.judge:
            raise DoesNotFail(f"nothing is violated with seed {seed}")

    def run(self) -> tuple[Moment, Moment] | None:
        """The last moment with a future that ends well, and the next one, which has none. None: not even the start has
        one.

        A moment with such a future has it at every earlier moment, too, so this is a binary search.
        """
        last = next((moment for moment in map(self._look, self._beginnings()) if moment.way), None)
        if last is None:
            return None
        lost = self.failed.events
        without = Moment(lost, "")
        while last.events + 1 < lost:
            middle = (last.events + lost) // 2
            future = self._look(middle)
            if future.way:
                last = future
            else:
                lost = middle
                without = future
        return last, without

    def _beginnings(self) -> Iterator[int]:
        """The start, then for a demand at one line also moments ever nearer to the end: it may need the steps before
        it.
        """
        yield 0
        events = self.failed.events
        if self.failed.line is not None:
            yield from (events - (events >> halved) for halved in range(1, events.bit_length()))

    def _look(self, events: int) -> Moment:
        """Search a future that ends well from the first moment with so many events, after the server has ended its
        turn.
        """
        for chance in range(1, CHANCES + 1):
            for way in (NOTHING_MORE, OTHER_CHANCES):
                turn = Turn(self.failed, events, chance, alone=way == NOTHING_MORE)
                course = self._play(self._text, self._seed, turn)
                self.runs += 1
                self._tell(f"{self.runs} runs, at event {events:,} of {self.failed.events:,}")
                if course.passed:
                    return Moment(course.turned, way)
        return Moment(course.turned or self.failed.events, "")
