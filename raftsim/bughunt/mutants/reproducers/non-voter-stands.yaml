# n3 is removed and knows it. It no longer receives heartbeats, but it must not start an election.
name: non-voter-stands
about: A server that knows it was removed stays a follower permanently.
paper: "Raft dissertation sections 4.2.1 and 4.2.3"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - remove: n3
  - run: 5s
    throughout:
      - {node: n3, role: follower}
      - {leader: n1, term: unchanged}
