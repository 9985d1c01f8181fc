# The leader crashes. Both followers voted for it in the current term, and granting a pre-vote must not change that
# vote.
name: pre-vote-binds
about: The leader crashes. The other servers exchange pre-votes, and one of them is elected.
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
