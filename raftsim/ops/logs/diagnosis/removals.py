"""Find working servers that an operator removed. Removing a failed server is a repair, so that isn't reported."""

from collections.abc import Iterator

from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.history import QUIET_S, History
from raftsim.ops.logs.events import Event
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.why.findings import Confidence


def removal_conclusions(history: History, product: str) -> Iterator[Conclusion]:
    """Yield a conclusion for each leader's latest removal, if an operator requested it and the server was working."""
    for leader in history.servers:
        request = history.last(leader, "operator-removal")
        removal = history.last(leader, "removal", before=request.time + 1) if request else None
        if not (request and removal and removal.time > request.time - 1 and _was_working(removal, history)):
            continue
        server = removal["peer"]
        is_back = bool(history.find("reached", peer=server, after=request.time))
        yield Conclusion(
            cause=catalog_for(product).causes["removed-by-operator"],
            confidence=Confidence.LIKELY,
            servers=(server,),
            values={"server": server, "added_again": server if is_back else ""},
            evidence=[removal, request],
            start=removal.time,
            end=request.time,
            is_ongoing=not is_back,
            has_recovered=is_back,
            is_incidental=True,
            product=product,
        )


def _was_working(removal: Event, history: History) -> bool:
    server = removal["peer"]
    failures = history.find("unreachable", "late", peer=server, after=removal.time - QUIET_S)
    has_failed = any(failure.time < removal.time - 1 for failure in failures)
    return history.has_log(server) and not (has_failed or history.final_stop(server))
