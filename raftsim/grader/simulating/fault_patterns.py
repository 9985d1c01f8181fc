"""The items in a plan. Each pattern chooses faults once its server is known, which may be whichever one leads."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from raftsim.faults.kinds.clocks import SkewClock
from raftsim.faults.kinds.links import ChangeLinks, ClogLinks, CutLinks, Isolate
from raftsim.faults.kinds.processes import Crash, Pause
from raftsim.faults.partition_shapes import Link, links_around
from raftsim.grader.simulating.host_faults import CrashInCall, SlowSaves
from raftsim.grader.simulating.timed_faults import TimedFaults
from raftsim.server.faults.delays import LongTail

# The following durations are in election timeouts.
SLOWEST_SAVE: Final = 0.5
LONG_DELAY: Final = 1.0  # the median delay of a delayed message, which many later ones overtake


@dataclass(frozen=True, slots=True)
class Aim:
    """The servers and the size of a pattern. See `PlannedFault` for the fields."""

    server: str
    other: str
    choices: int
    length: float
    fraction: float


Pattern = Callable[[TimedFaults, Aim], None]


def burst(_faults: TimedFaults, _aim: Aim) -> None:
    """Inject no fault, for an item that only sends commands."""


def crash(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(Crash(aim.server), aim.length)


def crash_in_call(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(CrashInCall(aim.server, aim.fraction), aim.length)


def restart_after_send(faults: TimedFaults, aim: Aim) -> None:
    faults.restart_after_sends(aim.server, aim.length)


def pause(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(Pause(aim.server), aim.length)


def skew_clock(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(SkewClock(aim.server, round(0.5 + aim.fraction, 2)), aim.length)


def jump_clock(faults: TimedFaults, aim: Aim) -> None:
    faults.jump_clock(aim.server, aim.length)


def time_out(faults: TimedFaults, aim: Aim) -> None:
    if faults.world.is_up(aim.server):
        faults.expire_timer(aim.server)


def slow_saves(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(SlowSaves(aim.server, faults.seconds(aim.fraction * SLOWEST_SAVE)), aim.length)


def isolate(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(Isolate(aim.server), aim.length)


def isolate_pair(faults: TimedFaults, aim: Aim) -> None:
    """Separate two servers from the others, or just one if two would be a majority."""
    names = faults.world.names
    group = (aim.server, aim.other) if len(names) > 3 else (aim.server,)
    faults.inject(CutLinks(frozenset(links_around(group, names))), aim.length)


def cut_link(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(CutLinks(_link_to_other(aim)), aim.length)


def cut_outbound(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(CutLinks(_outbound(faults, aim)), aim.length)


def cut_inbound(faults: TimedFaults, aim: Aim) -> None:
    faults.inject(CutLinks(_inbound(faults, aim)), aim.length)


def clog_link(faults: TimedFaults, aim: Aim) -> None:
    _clog(faults, _link_to_other(aim), aim.length)


def clog_inbound(faults: TimedFaults, aim: Aim) -> None:
    _clog(faults, _inbound(faults, aim), aim.length)


def delay_outbound(faults: TimedFaults, aim: Aim) -> None:
    _delay(faults, _outbound(faults, aim), aim.length)


def delay_inbound(faults: TimedFaults, aim: Aim) -> None:
    _delay(faults, _inbound(faults, aim), aim.length)


def _clog(faults: TimedFaults, links: frozenset[Link], length: float) -> None:
    faults.table.inject_untracked(ClogLinks(links, faults.seconds(length), may_shorten=True))


def _delay(faults: TimedFaults, links: frozenset[Link], length: float) -> None:
    changes = {"delay": LongTail(faults.seconds(LONG_DELAY), faults.seconds(3 * LONG_DELAY)), "duplicate": 0.0}
    for link in sorted(links):
        faults.inject(ChangeLinks(frozenset([link]), changes), length)


def _link_to_other(aim: Aim) -> frozenset[Link]:
    return frozenset([(aim.server, aim.other)] if aim.other != aim.server else [])


def _outbound(faults: TimedFaults, aim: Aim) -> frozenset[Link]:
    return frozenset((aim.server, peer) for peer in faults.world.names if peer != aim.server)


def _inbound(faults: TimedFaults, aim: Aim) -> frozenset[Link]:
    return frozenset((peer, server) for server, peer in _outbound(faults, aim))
