# Clients write while a snapshot is being saved. On every server, the snapshot must contain the state as of the moment
# it was started.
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
