"""The checkers. `Checkers` checks a run's events, and `linearizable` checks a client history.

- `all_checkers.py` lists the invariants and defines `Checkers`, which dispatches each event to them.
- `elections.py`, `logs.py`, `commitment.py`, `membership.py`, `reads.py`, `messages.py`, `queues.py`, and
  `server_errors.py` define the invariants. Each takes O(1) time per event.
- `expected_state.py` and `reference_log.py` reconstruct each server's state from the events alone.
- `recorded_events.py` runs the same checks on a trace file.
- `violation.py` defines what a failed check reports.
- `client_history/` contains the checks that see only client operations.
- `history_files/` reads the histories that other tools write.
- `ddmin.py` minimizes a failing input.

This package doesn't import the server code. A checker that shared code with the servers would share their bugs.
"""

from typing import TYPE_CHECKING, Any

from raftsim.check.client_history.models import SOME, Map, Register
from raftsim.check.client_history.operation import Operation
from raftsim.check.client_history.verdict import OK, UNKNOWN, VIOLATED, Counterexample, Judgement

if TYPE_CHECKING:
    from raftsim.check.client_history.linearizable import Budget, linearizable

__all__ = [
    "OK",
    "SOME",
    "UNKNOWN",
    "VIOLATED",
    "Budget",
    "Counterexample",
    "Judgement",
    "Map",
    "Operation",
    "Register",
    "linearizable",
]


def __getattr__(name: str) -> Any:
    """Import the linearizability checker on first use, because many runs have no client history to check."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from raftsim.check.client_history.linearizable import Budget, linearizable

    exports = {"Budget": Budget, "linearizable": linearizable}
    globals().update(exports)
    return exports[name]
