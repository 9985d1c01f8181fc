# A client waits for entry 3 of n1, which is replaced by an entry of another leader. When n1 learns of that, it must not
# tell the client that its write is done.
name: answer-by-index
about: The entry that a client waits for is replaced by that of a later leader.
paper: "Raft section 8 (client interaction)"

cluster: {nodes: 3, election: [500ms, 1s]}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - isolate: n1
  - put: 1
    via: n1
    wait: false
  - until: {leader: one, not: [n1]}
  - heal: all
  - until: {converged: true}
  - put: 3
  - until: {converged: true}

expect:
  - {acked: present}
