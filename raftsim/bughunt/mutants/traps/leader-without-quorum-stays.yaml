# n1 leads and only hears n2; n2 hears all; n5 is down. n2, n3 and n4 are a majority, unless n2 goes on following n1.
name: leader-without-quorum-stays
about: A leader that only a bridge still hears gives up, and the majority on the other side elects another one.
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
