"""The typed outcome of a call to a replicated class."""

from typing import Any, Final

from raftsim.replicated.calls import Call
from raftsim.scenario.model.explicit_outcome import ExplicitOutcome
from raftsim.server.requests import BAD_RESULT, OK, REFUSED, Command, Outcome, Query

REJECTED: Final = "rejected"


class CallOutcome[R](ExplicitOutcome):
    """The outcome of a call. Its `kind` is "ok", "refused", or "unknown". A declared exception makes it "refused"."""

    @property
    def rejection(self) -> Exception | None:
        """The declared exception that the method raised, or None."""
        return self.detail if isinstance(self.detail, Exception) else None

    def unwrap(self) -> R:
        """Return the method's result. Raises its declared exception, or RequestFailed if there's no result."""
        if self.rejection is not None:
            raise self.rejection
        result: R = super().unwrap()
        return result


def request_for(call: Call[Any]) -> Command | Query:
    return Command(call.request) if isinstance(call.request, bytes) else Query(call.request)


def decoded(call: Call[Any], outcome: Outcome) -> Outcome:
    """Replace the server's response with the method's result or rejection."""
    if outcome.kind != OK or outcome.reason == BAD_RESULT:
        return outcome
    if (rejection := call.rejection(outcome.value)) is not None:
        return Outcome(REFUSED, None, REJECTED, rejection, outcome.forwarded)
    try:
        return Outcome(OK, call.result(outcome.value), forwarded=outcome.forwarded)
    except ValueError as error:
        was_applied = isinstance(call.request, bytes)
        return Outcome(OK if was_applied else REFUSED, None, BAD_RESULT, str(error), outcome.forwarded)
