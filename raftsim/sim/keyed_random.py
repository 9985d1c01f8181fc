"""Random draws that depend on what they're for, instead of on how many draws came before.

With a sequential generator, deleting one request from a run changes every later latency, so a shrunk run would soon
have nothing in common with the original.

Draws with the same key are equal throughout a time slot. Their distribution is unchanged, but losses come in bursts,
and similar messages only overtake each other between slots. A shorter slot has less of both effects, and makes a run
more sensitive to changes.
"""

from hashlib import blake2b
from math import cos, log, sin, sqrt, tau
from typing import Final, Self

from raftsim.server.faults.delays import Draws

SLOT_S: Final = 0.25
_SPARE_BITS: Final = 64 - 53  # a float has 53 bits of precision
_UNIT: Final = 2.0**-53


class KeyedRandom(Draws):
    """A generator whose values are a hash of a seed, a key, and a time slot. Call `at` before drawing.

    It isn't a `Random`, because a compiled class can't inherit from that. Its methods have the same formulas.
    """

    def __init__(self, seed: int, slot_s: float = SLOT_S) -> None:
        self._seed = str(seed)
        self._slot_s = slot_s
        self._slot = 0.0
        self._slot_text = "0"
        self._cache: dict[str, list[float]] = {}  # each key's sequence in the current slot
        self._key = ""
        self._values: list[float] = []
        self._position = 0
        self._next_normal: float | None = None

    def reseed(self, seed: str) -> None:
        self._seed = seed
        self._cache.clear()

    def at(self, now: float, key: str) -> Self:
        """Restart the sequence for `key`, which is the same throughout a time slot."""
        slot = now // self._slot_s
        if slot != self._slot:
            self._slot = slot
            self._slot_text = str(int(slot))
            self._cache.clear()
        self._key = key
        self._values = self._cache.setdefault(key, [])
        self._position = 0
        self._next_normal = None
        return self

    def next_at(self, now: float, key: str) -> float:
        """Return a value that's independent of all others. It only affects later draws with the same key and slot.

        `now` must never decrease, in calls to this method or to `at`.
        """
        self.at(now, key)
        self._position = len(self._values)
        return self.random()

    def random(self) -> float:
        position = self._position
        self._position = position + 1
        if position == len(self._values):
            digest = blake2b(f"{self._seed}/{self._key}/{self._slot_text}/{position}".encode(), digest_size=8).digest()
            self._values.append((int.from_bytes(digest) >> _SPARE_BITS) * _UNIT)
        return self._values[position]

    def uniform(self, a: float, b: float) -> float:
        return a + (b - a) * self.random()

    def gauss(self, mu: float, sigma: float) -> float:
        """Use the Box-Muller transform, which turns two draws into two normally distributed values."""
        normal, self._next_normal = self._next_normal, None
        if normal is None:
            angle = self.random() * tau
            radius = sqrt(-2.0 * log(1.0 - self.random()))
            normal, self._next_normal = cos(angle) * radius, sin(angle) * radius
        return mu + normal * sigma
