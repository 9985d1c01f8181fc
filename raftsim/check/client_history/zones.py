"""Decide linearizability without a search, using zones (Gibbons and Korach 1997), if each read identifies its write.

This applies to a single key that has only reads and writes, where every value is written once. A write and its reads
form a cluster, which must be contiguous in any valid order. The cluster's zone lies between its first return and its
last call. If the return comes first, the key held that value for the entire interval, which is called a forward zone.

A history is linearizable if and only if no read ends before its write starts, no two forward zones overlap, and no
other zone lies inside a forward zone.
"""

from bisect import bisect_left
from dataclasses import dataclass

from raftsim.check.client_history.independent_histories import NEVER, Partition
from raftsim.check.client_history.models import Value
from raftsim.check.client_history.simplify import UNREAD, unique_facts


@dataclass(slots=True)
class _Zone:
    write_called: float  # when the write was called
    first_return: float
    last_call: float


def linearizable_by_zones(part: Partition) -> bool | None:
    """Return whether a simplified part is linearizable, or None if zones can't decide it."""
    zones = _zones(part)
    if zones is None:
        return None
    if any(zone.first_return < zone.write_called for zone in zones):
        return False
    forward = sorted((zone.first_return, zone.last_call) for zone in zones if zone.first_return < zone.last_call)
    end = -NEVER
    for first_return, last_call in forward:
        if first_return < end:
            return False
        end = max(end, last_call)
    starts = [start for start, _ in forward]
    for zone in zones:
        if zone.first_return >= zone.last_call:
            before = bisect_left(starts, zone.last_call) - 1  # the last forward zone that starts before this one
            if before >= 0 and forward[before][1] > zone.first_return:
                return False
    return True


def _zones(part: Partition) -> list[_Zone] | None:
    """Return all zones, or None if the method doesn't apply to this part.

    A read of a value that was never written is treated as ending before its write starts.
    """
    unique = unique_facts(part)
    if len(part.keys) != 1 or (0, part.initial[0]) not in unique:
        return None
    zones: dict[Value, _Zone] = {part.initial[0]: _Zone(-NEVER, -NEVER, -NEVER)}
    unread = []
    for step in part.steps:
        if step.misses or step.open or (step.sets is None) == (not step.finds):
            return None
        if step.sets is not None:
            zone = _Zone(step.called, step.returned, step.called)
            if step.sets[1] is UNREAD:
                unread.append(zone)
            elif step.sets in unique:
                zones[step.sets[1]] = zone
            else:
                return None
    for step in part.steps:
        for _, value in step.finds:
            zone = zones.setdefault(value, _Zone(NEVER, step.returned, step.called))
            zone.first_return = min(zone.first_return, step.returned)
            zone.last_call = max(zone.last_call, step.called)
    return [*zones.values(), *unread]
