"""Evaluate a client's filter without blocking the event loop.

`re` can take seconds to compile or match a short pattern, and it holds the GIL throughout. No other engine gives the
same results for every pattern, so a live server runs regular expressions in separate processes.

- `expressions.py`: parses a filter
- `patterns.py`: chooses between RE2 and `re` for a regular expression
- `posix_classes.py`: finds and rewrites classes such as `[[:digit:]]`
- `re2_translation.py`: rewrites a pattern so that RE2 gives the same result as `re`
- `request_filter.py`: applies a request's filter to records
- `worker_pool.py`: starts, reuses, and stops a server's worker processes
- `worker.py`: the program that those processes run
"""
