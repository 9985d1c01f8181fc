"""Exports traces for other tools. Each format has a function that turns records into lines.

- `perfetto_json.py` and `shiviz_log.py`: trace viewers
- `jepsen_history.py` and `porcupine_history.py`: history checkers. `histories.py` extracts the operations for both.
- `etcd_tla.py`: etcd's TLA+ specification, using `etcd_messages.py` and `etcd_server_state.py`
"""
