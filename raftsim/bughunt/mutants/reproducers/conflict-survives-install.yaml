# n3 is a former leader with 20 entries that no other server has. n1 takes over and compacts its log. The snapshot that
# it sends conflicts with n3's entry at the snapshot's index, so n3 must discard its whole log.
name: conflict-survives-install
about: A deposed leader with a long, divergent log receives a snapshot and then the entries that follow it.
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
  - put: 12
    via: n1
  - run: 50ms
  - heal: all
  - until: {converged: true}
    within: 5s

expect:
  - {acked: present}
