# A cluster of four is split in two halves. Two votes of four must elect no leader on either side.
name: half-of-the-votes
about: A cluster of four is cut into two halves, and neither has a leader until they are one again.
paper: "Raft section 5.2 (a candidate needs the votes of a majority)"

cluster: {nodes: 4, election: [500ms, 1s], prevote: false}

steps:
  - run: 50ms
  - partition: [[n1, n2], [n3, n4]]
  - clock: {node: n1, jump: 2s}
  - clock: {node: n3, jump: 2s}
  - run: 3s
    throughout: {leader: none}
  - heal: all
  - until: {leader: one}
    within: 10s
