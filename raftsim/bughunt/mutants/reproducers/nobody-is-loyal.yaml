# n4 is removed while it's isolated, so it never finds out. When it reconnects, it keeps requesting votes in higher and
# higher terms.
name: nobody-is-loyal
about: A server that doesn't know it was removed campaigns indefinitely, but doesn't disrupt servers that have a leader.
paper: "Raft section 6 and dissertation section 4.2.3 (disruptive servers)"

cluster: {nodes: 4, election: [500ms, 1s], prevote: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - isolate: n4
  - remove: n4
  - heal: all
  - run: 10s
    throughout: {leader: n1, term: unchanged, voters: 3}
