# n3 needs a snapshot. The message with a chunk is lost while n3 is isolated, so the leader must send it again.
name: chunk-never-sent-again
about: A part of a snapshot is lost on its way.
paper: "Raft section 7, Figure 13; section 5.5 (requests are sent again until they are answered)"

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
