# n3 is a former leader with 20 entries that no other server has. It receives a snapshot that conflicts with them, and
# crashes before it stores any newer entries. The 20 entries must not reappear when it restarts.
name: conflict-survives-restart
about: A deposed leader with a long, divergent log receives a snapshot and then restarts from its disk.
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
  # After these writes, n1's log and its snapshot both end at index 10.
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
