# n1 takes a long time to save a snapshot, and applies more entries in the meantime. Those entries aren't in the
# snapshot, so they must stay in the log. n3, which was isolated, needs both the snapshot and the entries.
name: log-cut-beyond-snapshot
about: A lagging follower receives a snapshot, plus the entries that were applied while it was being saved.
paper: "Raft section 7 (the log is discarded up through the snapshot's last included index)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {snapshot_threshold_entries: 10, trailing_entries: 0}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - isolate: n3
  - disk: {node: n1, slow: 20}
  - put: {count: 16, keys: 8, clients: 8}
    via: n1
  - run: 500ms
  - heal: all
  - until: {converged: true}
    within: 5s

expect:
  - {acked: present}
