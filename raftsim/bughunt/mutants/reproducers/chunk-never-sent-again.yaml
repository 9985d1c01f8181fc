# n3 needs a snapshot. A chunk is lost while n3 is isolated, so the leader must resend it.
name: chunk-never-sent-again
about: A snapshot chunk is lost in transit.
paper: "Raft section 7, Figure 13; section 5.5 (requests are retried until they get a response)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {snapshot_threshold_entries: 10, trailing_entries: 0}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - isolate: n3
  - put: 20
    via: n1
  - heal: all
  - until: {converged: true}
    within: 5s

expect:
  - {acked: present}
