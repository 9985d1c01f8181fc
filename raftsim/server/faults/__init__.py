"""Fault models shared by simulated and live servers. They have no timers.

- `link_model.py`: what happens to a message on a link (delay, loss, duplication, order, and bandwidth)
- `delays.py`: the delay distributions
- `message_match.py`: which messages a fault affects
- `file_faults.py`: file operations that fail
- `clock_model.py`: clocks that drift or jump
- `fault_json.py`: these models as JSON
"""
