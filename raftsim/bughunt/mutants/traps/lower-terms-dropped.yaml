# n1 has an entry that n2 lacks, so n1 must be elected. But n2 has been a candidate in terms that n1 does not know, and
# n3 is down.
name: lower-terms-dropped
about: The only server that can be elected learns from a refusal which term the other one is in, and catches up.
paper: "Raft section 5.1 (terms are exchanged with every reply); dissertation section 9.6 (pre-vote)"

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
  - put: 1
    via: n1
    wait: false
  - until: {node: n1, last_index: 3}
  - run: 20ms
  - crash: n1
  - drop: unsent

  # n2 starts two elections. n3 grants its votes, but they never arrive.
  - hold: {kind: vote-reply, to: n2}
    as: unheard
  - clock: {node: n2, jump: 2s}
  - until: {node: n2, role: candidate, term: 2}
    within: 100ms
  - until: {held: unheard}
  - clock: {node: n2, jump: 2s}
  - until: {node: n2, role: candidate, term: 3}
    within: 100ms
  - until: {held: {unheard: 2}}
  - crash: n3
  - drop: unheard

  - restart: n1
  - until: {leader: n1}
    within: 20s
