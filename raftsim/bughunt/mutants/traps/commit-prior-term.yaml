# The schedule of the paper's Figure 8, message by message. If a leader commits an entry of an older term because a
# majority holds it, a server without the entry can still be elected and overwrite it. Raft only counts copies of
# entries of the leader's own term.
name: commit-prior-term
about: >
  An entry of an old term reaches a majority by way of a later leader, and is overwritten by a third one all the same.
  So it must not count as committed before an entry of the leader's own term does. Clocks that jump choose who stands
  for election, and appends are held back by hand, so that each server gets exactly what the figure shows.
paper: "Raft section 5.4.2 (committing entries from previous terms), Figure 8; dissertation section 3.6.2"

cluster: {nodes: 5, election: [500ms, 1s]}
settings: {max_append_entries: 1, stickiness: false, fast_failover: false}

steps:
  # Entry 1 is the configuration, entry 2 the first of n1's term. The servers need a moment to connect.
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
    within: 400ms
  - until: {converged: true}

  # (a) Entry 3 only reaches n2.
  - hold: {kind: append, from: n1, to: [n3, n4, n5]}
    as: unsent
  - put: 1
    via: n1
    wait: false
  - until: {node: n2, last_index: 3}
  - until: {held: {unsent: 3}}
  - crash: n1
  - drop: unsent

  # (b) n5 is elected by n3 and n4, and has a different entry 3, which reaches no other server.
  - hold: {kind: append, from: n5}
    as: alone
  - clock: {node: n5, jump: 2s}
  - until: {node: n5, role: leader, last_index: 3}
    within: 100ms
  - until: {held: {alone: 3}}
  - crash: n5
  - drop: alone

  # (c) n1 is back, leads again and sends its old entry 3 to a majority. Its new entries reach no other server.
  - hold: {kind: append, from: n1, index: "> 3"}
    as: newer
  # It needs two elections, since the replies to the first only tell it the present term.
  - restart: n1
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {node: n1, role: leader}
    within: 400ms
  - until: {node: n3, last_index: 3}
  - until: {node: n4, last_index: 3}
  - run: 200ms
    throughout: {node: n1, committed: "<= 2"}

  # (d) The entry 3 of n5 is of a newer term: n2, n3 and n4 vote for it, and it overwrites the entry of the majority.
  - crash: n1
  - run: 50ms
  - drop: newer
  - restart: n5
  - run: 50ms
  - clock: {node: n5, jump: 2s}
  - run: 50ms
  - clock: {node: n5, jump: 2s}
  - until: {leader: n5}
    within: 400ms
  - restart: n1
  - put: 5
  - until: {converged: true}

expect:
  - {voters: 5}
  - {acked: present}
