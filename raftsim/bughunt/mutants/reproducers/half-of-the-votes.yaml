# A four-server cluster is split in half. Two votes out of four must not elect a leader on either side.
name: half-of-the-votes
about: A four-server cluster is split in half, and neither side has a leader until the partition heals.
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
