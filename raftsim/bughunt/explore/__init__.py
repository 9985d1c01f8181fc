"""A bounded model checker that runs a small cluster of `Raft` instances through every ordering of events.

- `state_search.py`: the search
- `bounds.py`: the limits of the search
- `dead_ends.py`: a search for states that can't reach a goal
- `cluster_states.py`: cluster states and the actions that are possible in each
- `server_transitions.py`: the transitions of a single server
- `invariants.py`: the checks that run on each state
- `membership_events.py`: the situations that membership changes should reach
- `state_hash.py`, `irrelevant_fields.py`, and `symmetry.py`: which states are treated as equivalent
- `counterexample.py`: converts the path to a violation into a scenario
- `action_text.py`: describes the actions on that path
- `machine_orders.py`: explores a custom state machine instead of Raft

Time isn't modeled, so pre-vote, check-quorum, leader stickiness, and fast failover are disabled. Joint configurations,
lost disks, and snapshots aren't explored either. Neither are events that arrive while a disk write is in progress,
except that a server may crash before any write.

A leader that has removed itself steps down without a handover, and any voter can campaign at any point afterward. The
checks that delay a requested change are skipped, so a leader starts some changes that a live server would hold back.
"""
