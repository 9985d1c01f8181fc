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

from raftsim.check.client_history.linearizable import Budget, linearizable
from raftsim.check.client_history.models import SOME, Map, Register
from raftsim.check.client_history.operation import Operation
from raftsim.check.client_history.verdict import OK, UNKNOWN, VIOLATED, CheckResult, Counterexample

__all__ = [
    "OK",
    "SOME",
    "UNKNOWN",
    "VIOLATED",
    "Budget",
    "CheckResult",
    "Counterexample",
    "Map",
    "Operation",
    "Register",
    "linearizable",
]
