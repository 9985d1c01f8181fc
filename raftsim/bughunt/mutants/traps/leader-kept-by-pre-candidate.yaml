# The leader crashes, and the two others notice it only by their election timeouts. Each needs the vote of the other.
name: leader-kept-by-pre-candidate
about: Who has given up on its leader helps the other one to replace it.
paper: "Raft dissertation sections 9.6 (pre-vote) and 4.2.3 (loyalty to a leader that is heard)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - crash: n1
  - until: {leader: one, not: [n1]}
    within: 20s
