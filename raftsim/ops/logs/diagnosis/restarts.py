"""Find servers that were stopped for good, or that came back without their data, their peers, or their address."""

import re
from collections.abc import Iterator, Sequence
from typing import Final

from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.history import QUIET_S, History
from raftsim.ops.logs.events import REPEAT_S, Event
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.why.findings import Cause, Confidence

_SIGNAL: Final = re.compile("signal|shutdown triggered")
_MEMBER_EVENTS: Final = ("leader", "follows", "behind", "reached")
_CLOCK_ERROR_S: Final = 0.1


def restart_conclusions(history: History, product: str) -> Iterator[Conclusion]:
    """Compare each server's configuration at its latest start with what it logged before."""
    for server in history.servers:
        yield from _address_changes(server, history, product)
        start, config = history.last(server, "start"), history.last(server, "config")
        # etcd replays its old configurations when it starts, so only one in the start's own line is current.
        if not (start and config and start.number == config.number):
            continue
        # A follower logs little about its cluster, but the leader logs that it replicates to it.
        contacts = [event for event in history.find("reached", peer=server) if event.time < start.time - _CLOCK_ERROR_S]
        earlier = history.before_restart(server)
        if earlier:
            earlier = sorted([*earlier, *contacts], key=lambda event: event.time)
        memberships = [event for event in earlier if event.kind in _MEMBER_EVENTS or event.voters]
        if memberships and config["empty"]:
            is_ongoing = not history.has_recovered(server, start.time) or history.is_leaderless(server)
            yield _conclusion("emptied", [memberships[-1], config], product, is_ongoing=is_ongoing)
        elif len(config.voters) == 1 and (peer_sign := _last_sign_of_peers(earlier)):
            is_ongoing = not history.find("change", by=server, after=start.time)
            yield _conclusion("restarted-alone", [peer_sign, config], product, is_ongoing=is_ongoing)


def _address_changes(server: str, history: History, product: str) -> Iterator[Conclusion]:
    """Yield a conclusion if a server restarted with a new address, and a peer kept using the old one."""
    start, (before, now) = history.last(server, "start"), history.addresses(server)
    if not (start and before and now) or before == now:
        return
    failures = [event for event in history.find("unreachable", peer=server, after=start.time) if before in event.text]
    if failures:
        last = failures[-1]
        is_recent = history.last_seen(last.server) - last.time <= QUIET_S
        is_ongoing = is_recent and not history.find("reached", peer=server, after=last.time)
        conclusion = _conclusion("new-address", [start], product, is_ongoing=is_ongoing)
        conclusion.values = {"server": server, "before": before, "now": now, "reporter": last.server}
        conclusion.evidence += [*history.find("listens", "follower", by=server, after=start.time)[:1], last]
        conclusion.end = last.time
        yield conclusion


def shutdown_conclusions(history: History, product: str) -> Iterator[Conclusion]:
    """Yield a conclusion for each server that ends with a shutdown, unless most of the cluster was stopped."""
    stops = [stop for server in history.servers if (stop := history.final_stop(server))]
    if 2 * len(stops) <= len(history.servers):
        for stop in stops:
            yield _conclusion("shut-down", [stop], product, is_ongoing=True, confidence=Confidence.PROVEN)


def with_signal_stops(conclusions: Sequence[Conclusion], history: History, product: str) -> list[Conclusion]:
    """Replace each harmless shutdown that a signal caused and that the server's log ends with."""
    explained = {server for conclusion in conclusions if not conclusion.is_harmless for server in conclusion.servers}
    result = []
    for conclusion in conclusions:
        first = conclusion.evidence[0]
        is_shutdown = conclusion.is_harmless and conclusion.cause.category is Cause.DOWN
        signal = _final_signal(first.server, history) if is_shutdown and first.server not in explained else None
        if signal and abs(signal.time - first.time) <= REPEAT_S:
            stop = _conclusion("stopped-by-signal", [signal], product, is_ongoing=True, confidence=Confidence.SYMPTOM)
            result.append(stop)
        else:
            result.append(conclusion)
    return result


def _final_signal(server: str, history: History) -> Event | None:
    stop = history.final_stop(server)
    stops = history.find("stop", by=server, after=stop.time - REPEAT_S) if stop else []
    return next((event for event in stops if _SIGNAL.search(event.text)), None)


def _last_sign_of_peers(events: Sequence[Event]) -> Event | None:
    """Return the latest event that shows other members, unless a later one shows that they were removed."""
    for event in reversed(events):
        if len(event.voters) > 1 or event.kind in ("behind", "reached", "has-leader"):
            return event
        if event.voters or event.kind == "removal":
            return None
    return None


def _conclusion(
    cause: str, events: list[Event], product: str, *, is_ongoing: bool, confidence: Confidence = Confidence.LIKELY
) -> Conclusion:
    last = events[-1]
    return Conclusion(
        cause=catalog_for(product).causes[cause],
        confidence=confidence,
        servers=(last.server,),
        values={"server": last.server, "former_member": last.server},
        evidence=[*events],
        start=last.time,
        end=last.time,
        is_ongoing=is_ongoing,
        has_recovered=not is_ongoing,
        product=product,
    )
