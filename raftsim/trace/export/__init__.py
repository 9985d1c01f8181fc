"""Export traces for other tools. Each format has a function that converts records to lines of output.

- `perfetto_json.py` and `shiviz_log.py` export for trace viewers.
- `jepsen_history.py` and `porcupine_history.py` export for history checkers, using the operations that `histories.py`
  extracts.
- `etcd_tla.py` exports for etcd's TLA+ specification, using `etcd_messages.py` and `etcd_server_state.py`.
"""
