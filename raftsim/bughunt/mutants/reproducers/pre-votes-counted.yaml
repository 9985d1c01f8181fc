# n2 grants pre-votes to both n1 and n3, but it must vote for only one of them.
name: pre-votes-counted
about: Two servers win the pre-vote. Their real vote requests are held back, so neither becomes leader.
paper: "Raft dissertation section 9.6 (pre-vote)"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - run: 50ms
  - hold: {kind: vote}
    as: asked
  - clock: {node: n1, jump: 2s}
  - clock: {node: n3, jump: 2s}
  - until: {held: {asked: 4}}
    within: 100ms
  - run: 50ms
    throughout: {leader: none}
  - deliver: asked
  - until: {leader: one}
    within: 10s
