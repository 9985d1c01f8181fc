"""`raftsim judge`: checks a recorded run.

- `check_file.py`: opens a file and detects its format
- `check_trace.py`: checks a trace, with the grader's invariants if `raftsim test` recorded it
- `check_history.py`: checks a history from another tool
"""
