"""When a cluster had leaders, faults, and stalled writes. Both the terminal's summary and the reports show this.

- `model.py` defines spans and elections, and `read_roles.py` and `read_faults.py` collect them from events.
- `figures.py` defines a run's figures, `measurement.py` computes them, and `figures_text.py` describes them.
- `leader_watch.py` decides when a leader can commit. `cluster_watch.py` feeds it events, and `read_figures.py` a trace.
- `write_stalls.py` finds the longest stall of writes.

The web UI opens traces without Python, so `web/static/run/leadership.js` repeats the rules for outages.
"""
