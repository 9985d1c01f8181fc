"""Raft's rules for a single server, checked after each input. They include what the server must do, not only what it
must not. See docs/reference/checks.md.

- `checked_raft.py`: runs the real protocol, and passes each input to the checks
- `rule.py`: each rule's name and requirement
- `server.py` and `quorums.py`: what all checks share
- `voter.py`, `candidate.py`, and `founders.py`: elections
- `follower.py`: Appends and snapshots from a leader
- `leader.py`, with `followers.py`, `reads.py`, `changes.py`, and `transfer.py`: one term as the leader
- `storage.py`: restarts, writes, and compaction

A check derives the expected result from the input and the earlier state. It never calls the code that it checks.
"""
