"""Checkers of the clients' history. They see only operations and their results, so they work for any system.

- `operation.py`, `models.py`, and `verdict.py`: an operation, the data types that it acts on, and the result of a check
- `linearizable.py`: the linearizability checker. It first tries `claimed_order.py`. It then splits the history
  (`independent_histories.py`), simplifies each part (`simplify.py`), and tries `zones.py`, `state_sweep.py`, and
  `depth_first_search.py` in that order.
- `evidence.py` and `fewest_operations.py`: explain a violation
- `client_guarantees.py`: weaker guarantees that need no search
- `jepsen_reader.py` and `porcupine_reader.py`: read history files, using `edn_parser.py` and `history_files.py`

If no stage decides a history, the result is unknown. All limits are counts rather than times, so the result is the same
on every machine.
"""
