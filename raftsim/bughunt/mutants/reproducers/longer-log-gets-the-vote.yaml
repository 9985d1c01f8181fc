# n1 has five entries from term 1 that no other server has. n2 and n3 have committed two entries in term 2. When only n1
# and n3 are up, n3 must be the one elected, even though its log is shorter.
name: longer-log-gets-the-vote
about: A long log from an old term loses to a shorter log from a newer term, which has the committed entries.
paper: "Raft section 5.4.1 (election restriction): the log whose last entry has the later term wins"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
    within: 400ms
  - until: {converged: true}

  - hold: {kind: append, from: n1}
    as: unsent
  - put: {count: 5, keys: 5, clients: 5}
    via: n1
    wait: false
  - until: {node: n1, last_index: 7}
  - run: 20ms
  - crash: n1
  - drop: unsent

  - clock: {node: n2, jump: 2s}
  - until: {leader: n2, committed: 3}
    within: 400ms
  - put: 1
    via: n2
  - crash: n2
  - restart: n1
  - until: {leader: n3}
    within: 10s

expect: {acked: present}
