# The leader crashes, and the other two servers notice only when their election timers expire. Each needs the other's
# vote.
name: leader-kept-by-pre-candidate
about: A server that has lost contact with its leader helps the other follower replace it.
paper: "Raft dissertation sections 9.6 (pre-vote) and 4.2.3 (leader stickiness)"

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
