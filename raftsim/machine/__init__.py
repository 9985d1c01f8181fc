"""The replicated state machine. For a custom one, use `raftsim.replicated` or implement the `Machine` protocol.

An agent imports its state machine from the `raftsim.machine` configuration key, which has the form
`package.module:factory`.

`base.py` defines the interface. `standard.py` builds the default state machine, which is Nomad's variables
(`variable*.py`) wrapped in client sessions (`session*.py`). Every server also wraps its state machine in the ACL state
(`acl_*.py`) and the replicated configurations (`*_config.py`). `continuity.py` and `lease_merge.py` carry indexes and
leases across a restore. `locks.py` is a small example of a custom state machine. `packing.py` encodes MessagePack for
commands, snapshots, and the log. `decoder.py` decodes network input within a memory limit, using `value_count.py`.
`record_reader.py` does the same for snapshots. `watches.py` finds the blocking queries that a change affects.

`boundary.py` contains a custom state machine's failures, and `results.py` checks its results. `user_errors.py` and
`differences.py` describe what went wrong. `plain_class.py` and `class_defaults.py` connect the classes of
`raftsim.replicated`.
"""

from raftsim.machine.base import Change, InvalidRequest, Listener, Machine, UnreadableState, run_to_completion

__all__ = ["Change", "InvalidRequest", "Listener", "Machine", "UnreadableState", "run_to_completion"]
