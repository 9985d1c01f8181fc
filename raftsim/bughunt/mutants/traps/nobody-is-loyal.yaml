# n4 is removed while it is isolated, so it does not know of it. When it is back, it asks for votes in ever higher
# terms.
name: nobody-is-loyal
about: A server that was not told of its removal asks for votes for ever, and disturbs nobody who hears a leader.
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
