"""Client history checkers. They see only operations and their results, so they work for any system.

- `operation.py`, `models.py`, and `verdict.py` define an operation, the data types it acts on, and a check's result.
- `linearizable.py` is the linearizability checker. It first tries `claimed_order.py`. It then splits the history
  (`independent_histories.py`), simplifies each part (`simplify.py`), and tries `zones.py`, `state_sweep.py`, and
  `depth_first_search.py`, in that order.
- `evidence.py` and `minimal_violation.py` explain a violation.
- `client_guarantees.py` checks weaker guarantees that don't require a search.
- `appends.py` checks histories of strings with an `append` operation.
- `timed_requests.py` reduces histories to their timing, for summaries and reports.

If no stage reaches a decision, the result is unknown. All limits are counts rather than timeouts, so the result is the
same on every machine.
"""
