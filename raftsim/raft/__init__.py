"""The consensus protocol as a pure state machine: no I/O, no clock, and no randomness except the given generator.

Start with `raft.py`. Its class `Raft` passes each input to a function that takes the server's state (`state.py`). At
the end of a turn (`end_of_turn.py`), it returns an `Output` (`output.py`). The functions are grouped by subject:

- `election.py`, `vote_refusals.py`, `fast_failover.py`: leader election (paper 5.2)
- `replication.py`, `progress.py`, `commitment.py`: log replication and the commit index (5.3 and 5.4)
- `quorum.py`: counting votes and acknowledgments
- `membership.py`, `config.py`: membership changes (section 6)
- `leadership_transfer.py`: handing leadership to another server
- `snapshots.py`: sending and installing snapshots (section 7)
- `reads.py`, `leases.py`: linearizable reads (section 8)
- `disk_incarnation.py`: servers that lost their disks

The remaining modules define the data: `messages.py`, `roles.py`, `log.py`, `pending_writes.py`,
`entry_serialization.py`, `settings.py`, and `errors.py`.
"""
