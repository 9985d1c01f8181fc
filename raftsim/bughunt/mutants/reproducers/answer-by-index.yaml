# A client is waiting for n1's entry 3, which another leader overwrites. When n1 finds out, it must not tell the client
# that the write succeeded.
name: answer-by-index
about: A later leader overwrites the entry that a client is waiting for.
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
