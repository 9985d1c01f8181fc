"""A model checker: runs a small cluster of the class Raft through all orders of events, up to given bounds.

- `state_search.py`: the search; `bounds.py`: its limits; `dead_ends.py`: a search for states that can't reach a goal
- `cluster_states.py`: a state of the cluster and its actions; `server_transitions.py`: the steps of one server
- `invariants.py`: the checks on each state
- `state_hash.py`, `irrelevant_fields.py`, and `symmetry.py`: which states count as equal
- `counterexample.py`: the path to a violation as a scenario; `action_text.py`: its actions in words
- `machine_orders.py`: explores a custom state machine instead of Raft

Not explored: time (so pre-vote, check-quorum and stickiness are off), membership changes, snapshots, and events while a
disk is busy, except that a server may crash before any write.
"""
