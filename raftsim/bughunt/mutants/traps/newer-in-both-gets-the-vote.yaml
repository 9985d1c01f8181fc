# The log of n1 is longer, that of n2 ends in a later term, and n3 is down. Each needs the vote of the other. n1 must
# vote for n2.
name: newer-in-both-gets-the-vote
about: Of two logs one is longer and the other newer. The servers agree which one may lead.
paper: "Raft section 5.4.1 (election restriction)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
    within: 400ms
  - until: {converged: true}

  # Only n1 has the entries 3 to 5 of term 1.
  - hold: {kind: append, from: n1}
    as: unsent
  - put: {count: 3, keys: 3, clients: 3}
    via: n1
    wait: false
  - until: {node: n1, last_index: 5}
  - run: 20ms
  - crash: n1

  # Only n2 has the entry 3 of term 2.
  - hold: {kind: append, from: n2}
    as: alone
  - clock: {node: n2, jump: 2s}
  - until: {node: n2, role: leader, last_index: 3}
    within: 100ms
  - run: 20ms
  - crash: n2
  - crash: n3
  - drop: unsent
  - drop: alone

  - restart: n1
  - restart: n2
  - until: {leader: n2}
    within: 20s
