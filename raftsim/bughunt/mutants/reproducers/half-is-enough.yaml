# Two of the four servers have the entry, which isn't a majority.
name: half-is-enough
about: A leader can't commit while half of the voters are unreachable.
paper: "Raft section 5.2: a majority of the servers"

cluster: {nodes: 4, election: [500ms, 1s]}
settings: {stickiness: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - hold: {kind: append, from: n1, to: [n3, n4]}
    as: unsent
  - put: 1
    via: n1
    wait: false
  - until: {node: n2, last_index: 3}
  - run: 50ms
    throughout: {node: n1, committed: 2}
  - deliver: unsent
  - until: {converged: true}

expect:
  - {acked: present}
