# n3's clock jumps, so n3 assumes that the leader is down. The other servers are still in contact with the leader, and
# n3 never received a TimeoutNow.
name: force-without-a-word
about: A server whose election timer fires too early is rejected by every server that's in contact with the leader.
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
