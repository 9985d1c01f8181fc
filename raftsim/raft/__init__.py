"""The Raft protocol as a pure state machine.

This package does no I/O, reads no clock, and gets all of its randomness from a generator that the caller passes in.

Start with `raft.py`. The `Raft` class dispatches each input to a function that operates on the server's state
(`state.py`). At the end of a turn (`end_of_turn.py`), it returns an `Output` (`output.py`). The functions are grouped
by topic:

- `election.py`, `vote_refusals.py`, `fast_failover.py`: leader election (paper 5.2)
- `replication.py`, `progress.py`, `commitment.py`: log replication and the commit index (5.3 and 5.4)
- `window.py`: flow control for entries and snapshots
- `quorum.py`: counting votes and acknowledgments
- `membership.py`, `config.py`: membership changes (section 6)
- `leadership_transfer.py`: transferring leadership to another server
- `snapshot_transfer.py`, `snapshots.py`: sending and installing snapshots (section 7)
- `reads.py`, `leases.py`: linearizable reads (section 8)
- `disk_incarnation.py`: handling servers that have lost their disks

The remaining modules define data types: `messages.py`, `roles.py`, `log.py`, `pending_writes.py`,
`entry_serialization.py`, `settings.py`, and `errors.py`.
"""
