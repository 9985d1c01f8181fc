# n3 is asked for its vote while its disk hangs. It must not answer yet: it would forget the vote in a crash, and could
# vote again in the same term.
name: promise-before-sync
about: A server whose disk hangs is asked for its vote, crashes, and is asked again, by another one in the same term.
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
  - disk: {node: n3, mend: true}
  - restart: n3
  - heal: all
  - isolate: n1
  - clock: {node: n2, jump: 2s}
  - until: {leader: one, not: [n1]}
    within: 5s
  - heal: all
  - until: {converged: true}
