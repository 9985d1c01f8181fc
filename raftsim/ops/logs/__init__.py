"""`raftsim explain`: explains the logs of real servers. Each product's messages are in its `products/*/logs.toml`.

- `message_table.py` merges those files with `messages.toml` and `causes.toml`.
- `classify_lines.py` matches each line with the known messages.
- `events.py` orders the events of all files, and names the servers.
- `incidents.py` groups the events into incidents.
- `causes.py` proves the cause of an incident.
- `answers.py` describes each incident as text, as JSON, and as a scenario.
- `timeline_page.py` shows the incidents on a timeline.
"""
