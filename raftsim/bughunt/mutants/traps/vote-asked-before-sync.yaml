# n1 starts an election while its disk hangs for a moment. It must not ask for votes before its term and vote are
# durable.
name: vote-asked-before-sync
about: A candidate with a slow disk asks for votes when what it claims is on its disk, and is elected then.
paper: "Raft Figure 2 (persistent state), for what a request for votes claims"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - run: 50ms
  - disk: {node: n1, stall: 200ms}
  - clock: {node: n1, jump: 2s}
  - run: 150ms
    throughout: {leader: none}
  - until: {leader: n1}
    within: 200ms
