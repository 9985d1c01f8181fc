"""Check what a rule concluded from one incident against everything else that the logs show about its servers."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final

from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.history import History
from raftsim.ops.logs.events import ELECTION_S, Event
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.why.findings import Cause, Confidence

_VOTE_REJECTIONS: Final = ("stranger", "has-leader")


def cross_checked(
    conclusions: Iterable[Conclusion], restarts: Iterable[Conclusion], history: History
) -> Iterator[Conclusion]:
    """Drop or weaken the conclusions that a restart explains better.

    `restarts` has the servers that came back without their data, their peers, or their address.
    """
    restart_times = {server: restart.start for restart in restarts for server in restart.servers}
    for conclusion in conclusions:
        has_restarted = any(
            conclusion.start - ELECTION_S <= restart_times[server] <= conclusion.end
            for server in conclusion.servers
            if server in restart_times
        )
        cause = conclusion.cause
        if cause.id in ("no-vote", "deaf-follower") and _is_rejected_by_stray(conclusion, history):
            yield _as_disagreement(conclusion)
        elif cause.category is Cause.NETWORK and (has_restarted or _was_refusing(conclusion)):
            yield replace(conclusion, cause=replace(cause, category=Cause.UNREACHABLE))
        elif cause.id == "leader-ended" and has_restarted:
            yield replace(conclusion, is_ongoing=False)
        elif not (cause.category is Cause.PAUSED and has_restarted):
            yield conclusion


def _is_rejected_by_stray(conclusion: Conclusion, history: History) -> bool:
    """Check whether the only sign that a server is at fault comes from a peer that started its own cluster."""
    events = [quote for quote in conclusion.evidence if isinstance(quote, Event)]
    rejections = [event for event in events if event.kind in _VOTE_REJECTIONS and event["peer"] in conclusion.servers]
    if not rejections:
        return False
    sources = {rejections[0].server, *(event.server for event in events if event.kind == "change")}
    return any(_started_without(source, conclusion.servers[0], history) for source in sources)


def _started_without(server: str, peer: str, history: History) -> bool:
    """Check whether a server started as the only voter, and hasn't had this peer as a voter since."""
    config = history.last(server, "config")
    if config is None or config.voters != (server,):
        return False
    later = history.find("change", "removal", by=server, after=config.time)
    return not any(peer in event.voters or event.kind == "removal" for event in later)


def _as_disagreement(conclusion: Conclusion) -> Conclusion:
    cause = catalog_for(conclusion.product).causes["different-members"]
    first = next(quote for quote in conclusion.evidence if isinstance(quote, Event) and quote.kind in _VOTE_REJECTIONS)
    values = {**conclusion.values, "server": first.server, "peer": conclusion.servers[0]}
    return replace(conclusion, cause=cause, confidence=Confidence.SYMPTOM, servers=(), values=values)


def _was_refusing(conclusion: Conclusion) -> bool:
    """Check whether a peer that came back with a higher term had been down, rather than cut off."""
    if conclusion.cause.id != "newer-term" or conclusion.incident is None:
        return False
    return any(
        event["reason"] == "refused" for event in conclusion.incident.find("unreachable", peer=conclusion.servers[0])
    )
