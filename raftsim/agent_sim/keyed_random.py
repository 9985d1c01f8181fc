"""Random draws that depend on what they're for, instead of on how many draws came before.

With a sequential generator, deleting one request from a run changes every later latency, so a shrunk run would soon
have nothing in common with the original.
"""

from __future__ import annotations

from hashlib import blake2b
from random import Random
from typing import Final, Self

SLOT_S: Final = 0.25
_FLOAT_BITS: Final = 53


class KeyedRandom(Random):
    """A generator whose values are a hash of a seed, a key, and a time slot. Call `at` before drawing."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self._seed = seed
        self._state = b""

    def at(self, now: float, key: str) -> Self:
        """Restart the sequence for `key`, which is the same throughout a time slot."""
        self._state = f"{self._seed}/{key}/{int(now / SLOT_S)}".encode()
        self.gauss_next = None
        return self

    def random(self) -> float:
        self._state = blake2b(self._state, digest_size=8).digest()
        return (int.from_bytes(self._state) >> (64 - _FLOAT_BITS)) / (1 << _FLOAT_BITS)
