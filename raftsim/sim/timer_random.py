"""A server's random generator in a run with keyed draws (see keyed_random.py)."""

from random import Random

from raftsim.sim.keyed_random import KeyedRandom
from raftsim.sim.virtual_time import Timeline


class TimerRandom(Random):
    """A server's generator, whose election timeouts are keyed by the server's name and the current time slot.

    `getrandbits` stays sequential, starting from `seed`, because request numbers must differ after a quick restart.
    """

    def __init__(self, seed: str, draws: KeyedRandom, timeline: Timeline, server: str) -> None:
        super().__init__(seed)
        self._draws = draws
        self._timeline = timeline
        self._key = f"timer/{server}"

    def random(self) -> float:
        return self._draws.at(self._timeline.now, self._key).random()
