"""Analyze server logs for `raftsim explain`.

Each product's messages are defined in `products/*/logs.toml`.

- `message_table.py` merges those files with `messages.toml` and `causes.toml`.
- `classify_lines.py` matches each line against the known messages.
- `events.py` merges the events from all files in time order and identifies the servers.
- `incidents.py` groups the events into incidents.
- `causes.py` finds the evidence for an incident's cause.
- `answers.py` formats each incident as text, JSON, or a scenario.
- `timeline_page.py` shows the incidents on a timeline.
"""
