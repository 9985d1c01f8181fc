"""Evaluate a client's filter without blocking the event loop.

RE2 matches in linear time, but a short pattern can expand to a huge program. Compiling or running one can take seconds
and can't be interrupted, so a live server runs regular expressions in separate processes.

- `expressions.py`: parses a filter
- `patterns.py`: compiles a regular expression with RE2
- `request_filter.py`: applies a request's filter to records
- `worker_pool.py`: starts, reuses, and stops a server's worker processes
- `worker.py`: the program that those processes run
"""
