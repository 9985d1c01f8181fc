# n3 was leader and has 20 entries that no other server has. It receives a snapshot that contradicts them, and crashes
# before it has newer entries. These 20 entries must not come back when it restarts.
name: conflict-survives-restart
about: A deposed leader with a long log of its own is sent a snapshot, and is started again from what its disk holds.
paper: "Raft section 7 and Figure 13 (InstallSnapshot, steps 6 and 7)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {snapshot_threshold_entries: 10, trailing_entries: 0, stickiness: false}

steps:
  - run: 50ms
  - clock: {node: n3, jump: 2s}
  - until: {leader: n3}
  - until: {converged: true}
  - isolate: n3
  - put: {count: 20, keys: 20, clients: 20}
    via: n3
    wait: false
  - clock: {node: n1, jump: 2s}
  - until: {leader: one, not: [n3]}
  # With these the log of n1 ends at 10, and so does its snapshot.
  - put: 7
    via: n1
  - run: 50ms
  - heal: all
  - until: {converged: true}
    within: 5s
  - disk: {node: n3, cut_power: 20}
  - put: 1
    via: n1
  - run: 50ms
  - restart: n3
  - until: {converged: true}

expect:
  - {acked: present}
