"""Checks the figures in a run's summary against an outside observer, on both tiers and live.

- `observer.py`: the client, which knows only its own responses
- `connections.py`: attaches the observer to each kind of cluster
- `cases.py`: the cases, generated from the fault catalog
- `sequences.py`: random sequences of those cases
- `trial.py`: runs one case or sequence
- `comparison.py`: what the responses prove about each figure
"""
