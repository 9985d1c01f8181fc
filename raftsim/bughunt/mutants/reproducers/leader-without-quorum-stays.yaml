# The leader n1 can reach only n2, n2 can reach every running server, and n5 is down. n2, n3, and n4 form a majority,
# but only if n2 stops following n1.
name: leader-without-quorum-stays
about: A leader that can reach only a bridge server steps down, and the majority on the other side elects a new leader.
paper: "Raft dissertation section 6.2 (check quorum)"

cluster: {nodes: 5, election: [500ms, 1s]}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - crash: n5
  - partition: [[n1, n2], [n2, n3, n4]]
  - until: {leader: one, not: [n1]}
    within: 10s
