"""The checkers. `Judges` checks the events of a run, and `linearizable` checks the clients' history.

- `all_checkers.py`: the list of invariants, and `Judges`, which passes each event to them
- `elections.py`, `logs.py`, `commitment.py`, `membership.py`, `reads.py`, `messages.py`, `queues.py`, and
  `server_errors.py`: the invariants. Each takes O(1) per event.
- `expected_state.py` and `reference_log.py`: the state of every server, rebuilt from events alone
- `recorded_events.py`: runs the same checks on a trace file
- `violation.py`: what a failed check reports
- `client_history/`: checks that see only the clients' operations
- `ddmin.py`: reduces a failing input to a minimal one

This package doesn't import the servers' code. A checker that shared code with them would share their bugs.
"""

from raftsim.check.client_history.linearizable import Budget, linearizable
from raftsim.check.client_history.models import SOME, Map, Register
from raftsim.check.client_history.operation import Operation
from raftsim.check.client_history.verdict import OK, UNKNOWN, VIOLATED, Counterexample, Judgement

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
