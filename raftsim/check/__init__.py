"""The checkers: of a run by its trace (`Judges` in all_checkers.py), and of the clients' history (`linearizable`).

The invariants are in `elections.py`, `logs.py`, `commitment.py` and `messages.py`. Each needs O(1) for an event.
`expected_state.py` rebuilds the state of the servers from events alone. This package imports only `trace/`: a checker
that shared code with the servers would share their bugs.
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
