# This replays Figure 8 of the Raft paper one event at a time, with both endings. In (d), an entry that a majority has
# is overwritten. In (e), an entry from the leader's own term protects it. The figure-8 scenario explains the steps.
name: figure-8
about: >
  A majority is not enough. An entry from an old term can be overwritten even though a majority has it, unless an entry
  from the leader's own term follows it. That's why a leader counts replicas only for entries from its own term.
paper: "Raft section 5.4.2 (committing entries from previous terms), Figure 8"
needs: [virtual_time]
cluster: {nodes: 5, election: [500ms, 1s]}
settings: {max_append_entries: 1, stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
    within: 400ms
  - until: {converged: true}
  - say: n1 is the leader in term 1, and all logs are identical. This is Figure 8 of the Raft paper.

  - hold: {kind: append, from: n1, to: [n3, n4, n5]}
    as: unsent
  - put: x=5
    via: n1
    wait: false
  - until: {node: n2, last_index: 3}
  - until: {held: {unsent: 3}}
  - say: "(a) A client writes x = 5. Only n2 gets the entry."
  - crash: n1
  - say: Then n1 crashes. The client gets no response.
  - drop: unsent

  - hold: {kind: append, from: n5}
    as: alone
  - clock: {node: n5, jump: 2s}
  - until: {node: n5, role: leader, last_index: 3}
    within: 100ms
  - until: {held: {alone: 3}}
  - say: (b) n3 and n4, which never saw that entry, elect n5 in term 2. n5 starts by appending its own entry.
  - crash: n5
  - say: n5 crashes before any other server gets its entry.
  - drop: alone

  - hold: {kind: append, from: n1, index: "> 3"}
    as: newer
  - restart: n1
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {node: n1, role: leader}
    within: 400ms
  - say: (c) n1 restarts and is elected in term 3.
  - until: {node: n3, last_index: 3}
  - until: {node: n4, last_index: 3}
  - run: 200ms
    throughout: {node: n1, committed: "<= 2"}
  - say: It sends its old entry 3 to the others. Four out of five now have it.
  - ask: A majority has the entry. Is it committed?
  - note: Take a show of hands. Most people say yes.

  - crash: n1
  - run: 50ms
  - drop: newer
  - say: No. Its border is still dashed, and n1 hasn't acknowledged it. Now n1 crashes again.
  - restart: n5
  - run: 50ms
  - clock: {node: n5, jump: 2s}
  - run: 50ms
  - clock: {node: n5, jump: 2s}
  - until: {node: n5, role: leader}
    within: 400ms
  - say: (d) n5 restarts. Its entry 3 has a newer term, so the others vote for it.
  - until: {node: n2, last_index: 4}
  - until: {node: n3, last_index: 4}
  - until: {node: n4, last_index: 4}
  - say: n5 overwrites the entry that the majority had. If n1 had committed it, an acknowledged write would now be lost.
  - restart: n1
  - until: {converged: true}
  - ask: What would have protected the entry?

  # (e) Repeat the sequence with the next entries.
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 5}
    within: 400ms
  - until: {converged: true}
  - say: Let's try again. All logs are identical, and n1 is the leader.
  - hold: {kind: append, from: n1, to: [n3, n4, n5]}
    as: unsent-again
  - put: x=7
    via: n1
    wait: false
  - until: {node: n2, last_index: 6}
  - until: {held: {unsent-again: 3}}
  - crash: n1
  - drop: unsent-again
  - say: Entry 6 reaches only n2 before n1 crashes.
  - hold: {kind: append, from: n5}
    as: alone-again
  - clock: {node: n5, jump: 2s}
  - until: {node: n5, role: leader, last_index: 6}
    within: 100ms
  - until: {held: {alone-again: 3}}
  - crash: n5
  - drop: alone-again
  - say: n5 writes a different entry 6, and also crashes.
  - restart: n1
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {node: n1, role: leader}
    within: 400ms
  - until: {leader: n1, committed: 7}
    within: 400ms
  - say: (e) This time, n1 also gets entry 7, from its own term, onto a majority. That commits both entries.
  - crash: n1
  - restart: n5
  - run: 50ms
  - clock: {node: n5, jump: 2s}
  - run: 50ms
  - ask: n1 crashes again, and n5 asks for votes. Who votes for it?
  - note: Compare the last entries. The other servers' entry has a newer term than n5's.
  - until: {leader: one, not: [n5]}
    within: 5s
    as: heir
  - get: x=7
    via: heir
  - say: None of the servers that have entry 7. {heir} wins, and x is still 7.
  - restart: n1
  - until: {converged: true}
    within: 5s
  - note: Once n1 is back, all logs are identical again.

expect: {converged: true}
