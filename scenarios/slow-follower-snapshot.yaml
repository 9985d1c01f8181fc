# One server is slow, and it's also unreachable for a while. In the meantime, the other servers take snapshots and
# compact their logs, so the entries that it's missing are gone. It receives a snapshot, followed by the later entries.
# With the bug: raftsim run slow-follower-snapshot -mutant=state-restored-in-part
name: slow-follower-snapshot
about: >
  A slow server that has fallen behind receives a snapshot and ends up with the same state as the others. It takes 5 ms
  to apply each entry, which doesn't slow the other servers down. It's then isolated until the entries that it needs
  have been compacted.
paper: "Raft section 7 (log compaction); dissertation section 5.1"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {snapshot_threshold_entries: 20, trailing_entries: 0, snapshot_chunk_bytes: 500}

steps:
  - until: {leader: one}
    as: chief
  - slow: {node: follower:1, apply: 5ms}
    as: lazy
  - put: 30
    within: 2s
    via: chief
  - check: {leader: chief}

  - isolate: lazy
  - put: 60
    via: chief
  - heal: all
  - until: {converged: true}
  - put: 30
    via: chief
  - until: {converged: true}

expect:
  - {leader: one, voters: 3}
  - {acked: present}
