# n3 receives a snapshot and restores its state from it. The next snapshot must be identical on all three servers.
name: state-restored-in-part
about: A follower that restored a snapshot has the same state as the servers that never needed one.
paper: "Raft section 7; State Machine Safety (Figure 3)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {snapshot_threshold_entries: 10, trailing_entries: 0}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - isolate: n3
  - put: {count: 20, keys: 5}
    via: n1
  - run: 50ms
  - heal: all
  - until: {converged: true}
  - put: 20
    via: n1
  - until: {converged: true}
  - run: 50ms

expect:
  - {acked: present}
