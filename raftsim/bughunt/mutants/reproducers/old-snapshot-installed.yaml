# n3 receives the same snapshot twice. The second copy arrives after n3 has applied more entries, and must have no
# effect.
name: old-snapshot-installed
about: A duplicate snapshot arrives after the follower has moved past it.
paper: "Raft section 7 (a snapshot of a prefix of the log changes nothing)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {snapshot_threshold_entries: 10, trailing_entries: 0}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - isolate: n3
  - put: 20
    via: n1
  - hold: {kind: install, to: n3, limit: 1}
    as: twice
  - heal: all
  - until: {held: {twice: 1}}
  - duplicate: twice
  - until: {converged: true}
  - put: 5
    via: n1
  - until: {converged: true}
  - deliver: twice
  - run: 100ms
  - until: {converged: true}

expect:
  - {acked: present}
