"""The CLI commands, one module per command.

`raftsim NAME` is defined in `NAME.py`. Large groups are split across modules that share the group's prefix. For
example, `raftsim operator raft list-peers` is in `operator_raft.py`. The command tree imports a module only when it's
needed, so a subcommand with slow imports gets a separate module, such as `var_lock.py`.
"""
