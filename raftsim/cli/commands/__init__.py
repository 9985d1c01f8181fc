"""The commands. `raftsim NAME` is in `NAME.py`, and a large group continues in files that start with its name.

For example, `raftsim operator raft list-peers` is in `operator_raft.py`. To start quickly, each command imports only
what it needs.
"""
