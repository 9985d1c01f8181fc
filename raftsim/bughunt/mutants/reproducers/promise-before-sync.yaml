# n3 receives a vote request while its disk is hung. It must not reply yet, because a crash would lose the vote, and n3
# could then vote again in the same term.
name: promise-before-sync
about: A server with a hung disk gets a vote request, crashes, and gets another candidate's request in the same term.
paper: "Raft Figure 2 (updated on stable storage before responding)"

cluster: {nodes: 3, election: [500ms, 1s], prevote: false}
settings: {stickiness: false}

steps:
  - run: 50ms
  - disk: {node: n3, stall: forever}
  - isolate: n2
  - clock: {node: n1, jump: 2s}
  - run: 50ms
  - crash: n3
  - disk: {node: n3, repair: true}
  - restart: n3
  - heal: all
  - isolate: n1
  - clock: {node: n2, jump: 2s}
  - until: {leader: one, not: [n1]}
    within: 5s
  - heal: all
  - until: {converged: true}
