"""The events of a run, simulated or real.

`events.py` has the kinds of events, `event_schema.py` their fields, and `causes.py` finds the cause of each. `file.py`
reads and writes trace files, with `state_so_far.py` and `highlights.py` for long ones. `sentences.py` describes events
in words, and `export` converts traces for other tools.

`kept_events.py` keeps the last minutes of a running cluster for pages. Each real server has its own events in
`server_event_buffer.py`, and `local_cluster/merged_events.py` collects them.
"""
