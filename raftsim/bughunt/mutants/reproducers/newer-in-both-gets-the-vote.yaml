# n1's log is longer, n2's log ends in a later term, and n3 is down. Each needs the other's vote, so n1 must vote for
# n2.
name: newer-in-both-gets-the-vote
about: One server has the longer log and the other has the newer one. They still agree on which can be leader.
paper: "Raft section 5.4.1 (election restriction)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
    within: 400ms
  - until: {converged: true}

  # Only n1 has entries 3 to 5 from term 1.
  - hold: {kind: append, from: n1}
    as: unsent
  - put: {count: 3, keys: 3, clients: 3}
    via: n1
    wait: false
  - until: {node: n1, last_index: 5}
  - run: 20ms
  - crash: n1

  # Only n2 has entry 3 from term 2.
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
