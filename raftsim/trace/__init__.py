"""The events of a simulated or live run.

- `events.py` lists the event kinds, `event_schema.py` defines their fields, and `causes.py` links events to causes.
- `event_json.py` encodes events as JSON, and `digest.py` hashes them.
- `file.py` reads and writes trace files, `record.py` defines their events, and `trace_parts.py` indexes long ones.
- `comparison.py`, `cause_chain.py`, `highlights.py`, and `excerpt.py` compare traces and select events from them.
- `state_checkpoint.py` and `active_faults.py` reconstruct the cluster state at a given point in a trace.
- `client_history.py` reads the clients' operations, for checkers and exports.
- `sentences.py` describes events in English, using `server_names.py` and `command_text.py`.
- `membership_changes.py` follows each membership change, and `membership_words.py` has the templates for it.
- `server_event_buffer.py` holds a live server's recent events, and `merge.py` combines them across a cluster.
- `recent_events.py` and `simulation_buffer.py` retain the last few minutes of a running cluster for the web UI.
- `timeline/` finds a run's roles, faults, and downtime.
- `export/` converts traces for other tools.

Traces have no event for a whole membership change. `membership_changes.py` and `web/static/run/membership_changes.js`
derive it from requests, configurations, and commits, and describe it with the templates in `membership_words.py`.
"""
