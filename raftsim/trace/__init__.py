"""The events of a run, simulated or live.

- `events.py`: the kinds of events; `event_schema.py`: their fields; `causes.py`: finds the cause of each
- `event_json.py`: events as JSON; `digest.py`: the digest of a run
- `file.py`: reads and writes trace files; `trace_parts.py`: the index of a long one
- `comparison.py`, `cause_chain.py`, `highlights.py`, and `excerpt.py`: compare traces and select events from them
- `state_so_far.py` and `active_faults.py`: the state of a cluster at a point in its trace
- `sentences.py`: describes events in words, using `server_names.py` and `command_text.py`
- `server_event_buffer.py`: the recent events of one live server; `merge.py`: combines them for a cluster
- `kept_events.py` and `simulation_buffer.py`: the last minutes of a running cluster, for the web UI
- `export/`: converts traces for other tools
"""
