# n1 has an entry that n2 is missing, and n3 is down, so only n1 can be elected. But n2 has campaigned in terms that n1
# doesn't know about.
name: lower-terms-dropped
about: The only electable server learns the other server's term from a rejection and catches up.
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

  # n2 starts two elections. n3 votes for it both times, but the votes never arrive.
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
