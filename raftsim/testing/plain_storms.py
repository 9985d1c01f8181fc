"""Chooses the storms of a property test that has no code of its own, and so can't be confused by any request."""

from random import Random
from typing import Final

from raftsim.testing.client_traffic import ClientTraffic
from raftsim.testing.stalled_operations import interrupted_change, stuck_leader
from raftsim.testing.storms import StormScope, generate_storm
from raftsim.testing.tested_cluster import Step

_LOCK_SHARE: Final = 0.06
_STUCK_SHARE: Final = 0.07
_CHANGE_SHARE: Final = 0.15


def generate_plain_storm(seed: int, scope: StormScope, session: int | None) -> list[Step]:
    """Return a usual storm with more kinds of requests, or sometimes one that's built around a rare state."""
    if not (scope.may_write and scope.may_read):
        return generate_storm(seed, scope)
    rng = Random(f"{seed}/plain")
    roll = rng.random()
    if roll < _LOCK_SHARE:
        return ClientTraffic(rng, scope).hold_lock()
    if roll < _LOCK_SHARE + _STUCK_SHARE:
        return stuck_leader(rng, scope)
    if roll > 1 - _CHANGE_SHARE and scope.may_change_members and len(scope.configuration.voters) >= 3:
        return interrupted_change(rng, scope)
    return ClientTraffic(rng, scope).add_to(generate_storm(seed, scope), session)
