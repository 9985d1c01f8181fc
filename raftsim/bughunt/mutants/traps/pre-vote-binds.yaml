# Both followers of a leader that has crashed voted for it in this term. Granting a pre-vote must not change that vote.
name: pre-vote-binds
about: The leader dies. The others ask each other whether they would vote, and one of them is elected.
paper: "Raft dissertation section 9.6 (pre-vote)"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - crash: n1
  - until: {leader: one, not: [n1]}
    within: 10s
