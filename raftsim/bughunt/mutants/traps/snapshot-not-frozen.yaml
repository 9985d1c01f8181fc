# Clients write while a snapshot is being saved. It must have the state at the time when it was begun, on every server.
name: snapshot-not-frozen
about: Clients write while the servers save snapshots.
paper: "Raft section 7 (copy-on-write); dissertation section 5.1.1"

cluster: {nodes: 3}
settings: {snapshot_threshold_entries: 10, trailing_entries: 0}

steps:
  - until: {leader: one}
  - put: {count: 100, keys: 20, clients: 5}
  - until: {converged: true}

expect:
  - {acked: present}
