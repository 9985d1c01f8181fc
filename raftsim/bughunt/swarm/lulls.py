"""Interrupts a storm's random faults now and then. Many storms would otherwise break servers faster than they restart.

A lull starts with a repair, and lasts long enough for an election. Requests continue, and so do the aimed faults, which
then meet a working cluster.
"""

from math import inf
from random import Random
from typing import Final

from raftsim.storm.rounds import DrawnAction

_SHARE: Final = 0.85  # of the seeds. The others have long outages.
_FAULTS_BETWEEN: Final = (3, 18)
_LENGTH_S: Final = (1.0, 4.0)
_REQUESTS: Final = ("add", "change", "remove", "transfer", "burst", "write", "lock", "save", "restore")
_REPAIR: Final = DrawnAction("repair", {})


class Lulls:
    def __init__(self, seed: int) -> None:
        self._rng = rng = Random(f"{seed}/lulls")
        self._faults_left = rng.randint(*_FAULTS_BETWEEN) if rng.random() < _SHARE else inf
        self._end_s = 0.0

    def apply(self, now: float, actions: list[DrawnAction], servers: int) -> list[DrawnAction]:
        """Return what becomes of a round's actions."""
        requests = [action for action in actions if action.name in _REQUESTS]
        if now < self._end_s:
            return requests
        if self._faults_left > 0:
            self._faults_left -= len(actions) - len(requests) - actions.count(_REPAIR)
            return actions
        self._faults_left = self._rng.randint(*_FAULTS_BETWEEN)
        self._end_s = now + self._rng.uniform(*_LENGTH_S)
        return [_REPAIR] * servers + requests  # Each repair restarts one server.
