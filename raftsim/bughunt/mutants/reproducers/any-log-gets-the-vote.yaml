# n3 is missing a committed entry. It must not be elected, even if no other server could be.
name: any-log-gets-the-vote
about: A server that's missing a committed entry campaigns and loses.
paper: "Raft section 5.4.1 (election restriction)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - isolate: n3
  - put: 1
    via: n1
  - crash: n1
  - heal: all
  - clock: {node: n3, jump: 2s}
  - until: {leader: n2}
    within: 5s
