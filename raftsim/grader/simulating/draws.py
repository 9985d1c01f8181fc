"""The keyed random draws of a run, with which deleting a fault leaves most later latencies and timeouts unchanged."""

from collections.abc import Callable, Sequence
from random import Random
from typing import Final, Self

from raftsim.sim.keyed_random import KeyedRandom

SLOT: Final = 1.0  # in election timeouts, so that a split vote doesn't repeat


class MessageDraws(KeyedRandom):
    """Draws that continue a key's sequence within a slot, because many bugs need similar messages to be reordered.

    Set `unit_s` to the election timeout once that's known.
    """

    def __init__(self, seed: int) -> None:
        super().__init__(seed, SLOT)
        self.unit_s = 1.0

    def at(self, now: float, key: str) -> Self:
        super().at(now / self.unit_s, key)
        self._position = len(self._values)
        return self

    def choice[Item](self, items: Sequence[Item]) -> Item:
        return items[int(self.random() * 2**53) % len(items)]


class ServerRandom(Random):
    """An implementation's `node.random`. After `key_by`, its `uniform` draws depend on the time.

    Election timeouts usually come from `uniform`. The other methods stay sequential, because they may generate IDs.
    """

    _clock: Callable[[], float] | None = None

    def key_by(self, clock: Callable[[], float]) -> None:
        """Start keying by `clock`, which returns the time in election timeouts."""
        self._clock = clock
        self._draws = KeyedRandom(self.getrandbits(64), SLOT)
        self._drawn_at = -1.0

    def uniform(self, a: float, b: float) -> float:
        if self._clock is None:
            return super().uniform(a, b)
        if (now := self._clock()) != self._drawn_at:  # the draws within one call are independent
            self._drawn_at = now
            self._draws.at(now, "timer")
        return self._draws.uniform(a, b)
