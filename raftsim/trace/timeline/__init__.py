"""When a cluster had leaders, faults, and stalled writes. Both the terminal's summary and the reports show this.

- `model.py` defines the timeline, and `read_roles.py` and `read_faults.py` collect its parts from events.
- `figures.py` defines a run's figures, `measurement.py` computes them, and `figures_text.py` describes them.
- `leader_watch.py` decides when a leader can commit. `cluster_watch.py` feeds it events, and `read_figures.py` a trace.
- `leader_gaps.py` and `write_stalls.py` find the downtime, and `downtime_summary.py` describes it in one sentence.
"""
