"""Check whether a shutdown or a leadership transfer was requested, or whether the server's own error caused it."""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from raftsim.ops.logs.catalog import Role
from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.error_causes import error_chain
from raftsim.ops.logs.diagnosis.history import History
from raftsim.ops.logs.events import REPEAT_S, Event
from raftsim.ops.logs.inner_errors import ErrorClass
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.logs.log_line import Level, LogLine
from raftsim.ops.logs.matches import Match
from raftsim.ops.why.findings import Confidence

_REQUEST: Final = re.compile("signal|shutdown triggered|leave|graceful", re.IGNORECASE)
_REACTION_S: Final = 2  # A server that gives up after an error does so within this time.
_CAUSES_AFTER_ERROR: Final = {
    "stopped": "stopped-itself",
    "leader-stopped": "stopped-itself",
    "shut-down": "stopped-itself",
    "transfer": "gave-up-leadership",
}


def with_self_stops(conclusions: Sequence[Conclusion], matches: Sequence[Match], history: History) -> list[Conclusion]:
    """Replace each shutdown or transfer that's called harmless even though no line shows a request for it."""
    errors = [line for match in matches if _can_stop_server(match, history) for line in (match.first, match.last)]
    return [_checked(conclusion, errors, history) for conclusion in conclusions]


def _can_stop_server(match: Match, history: History) -> bool:
    is_noise = match.message is not None and match.message.role is Role.NOISE
    is_routine = is_noise or match.error_class is ErrorClass.CANCELED or history.is_event(match.last)
    return match.last.own and match.last.level >= Level.ERROR and not is_routine


def _checked(conclusion: Conclusion, errors: Sequence[LogLine], history: History) -> Conclusion:
    event = conclusion.evidence[0]
    if conclusion.cause.id not in _CAUSES_AFTER_ERROR or not isinstance(event, Event):
        return conclusion
    stops = history.find("stop", by=event.server, after=event.time - 2 * REPEAT_S)
    if any(_REQUEST.search(stop.text) for stop in stops if stop.time <= event.time + REPEAT_S):
        return conclusion

    causes = catalog_for(conclusion.product).causes
    is_final = history.final_stop(event.server) in stops
    recent_errors = [line for line in errors if _precedes(line, event)]
    if not recent_errors:
        # Some products announce signals on standard output, which even a complete log can lack.
        is_fragment = history.last(event.server, "start") is None and "others" not in conclusion.values
        if conclusion.cause.id != "stopped" or not (is_final and is_fragment and conclusion.is_harmless):
            return conclusion
        cause = causes["stopped-without-reason"]
        return replace(conclusion, cause=cause, confidence=Confidence.SYMPTOM, is_harmless=False, is_ongoing=True)

    error = max(recent_errors, key=lambda line: (bool(line.error), line.number))
    return replace(
        conclusion,
        cause=causes[_CAUSES_AFTER_ERROR[conclusion.cause.id]],
        confidence=Confidence.SYMPTOM,
        servers=(event.server,),
        values={"server": event.server, "failure": error_chain(error, with_message=True)},
        evidence=[error, *conclusion.evidence],
        is_harmless=False,
        is_ongoing=is_final or conclusion.is_ongoing,
    )


def _precedes(line: LogLine, event: Event) -> bool:
    is_same_log = (line.file, line.server) == (event.file, event.server)
    return is_same_log and line.number < event.number and 0 <= event.time - line.time <= _REACTION_S
