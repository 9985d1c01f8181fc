"""The CLI commands, one module per command.

`raftsim NAME` is defined in `NAME.py`. Large groups are split across modules that share the group's prefix. For
example, `raftsim operator raft list-peers` is in `operator_raft.py`. Each command imports only what it needs, to keep
startup fast.
"""
