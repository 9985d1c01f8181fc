# n1 starts an election while its disk is briefly stalled. It must not request votes until its term and vote are
# durable.
name: vote-asked-before-sync
about: A candidate with a slow disk waits until its state is durable, then requests votes and is elected.
paper: "Raft Figure 2 (persistent state), applied to a candidate's vote requests"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - run: 50ms
  - disk: {node: n1, stall: 200ms}
  - clock: {node: n1, jump: 2s}
  - run: 150ms
    throughout: {leader: none}
  - until: {leader: n1}
    within: 200ms
