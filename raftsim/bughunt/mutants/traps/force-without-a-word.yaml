# The clock of n3 jumps, so it assumes that its leader is down. The others hear the leader, and no leader sent n3 a
# TimeoutNow.
name: force-without-a-word
about: A server whose timer runs out too early is refused by all who hear the leader.
paper: "Raft dissertation sections 4.2.3 (disruptive servers) and 3.10 (leadership transfer is the exception)"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - clock: {node: n3, jump: 2s}
  - run: 5s
    throughout: {leader: n1, term: unchanged}
