# n1 is elected, but its first entry doesn't reach any other server. n1 must not commit that entry.
name: match-seeded
about: A new leader doesn't know which entries its followers have, and commits nothing until they tell it.
paper: "Raft Figure 2: matchIndex is initialized to 0"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false}

steps:
  - run: 50ms
  - hold: {kind: append, from: n1}
    as: opening
  - clock: {node: n1, jump: 2s}
  - until: {node: n1, role: leader}
  - until: {held: {opening: 2}}
  - run: 50ms
    throughout: {node: n1, committed: 0}
  - deliver: opening
  - until: {converged: true}

expect:
  - {leader: n1, committed: 2}
