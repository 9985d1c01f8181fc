# This replays Figure 8 of the Raft paper, message by message. A leader that counted replicas of an entry from an older
# term would treat it as committed once a majority had it. But a server without the entry can still be elected and
# overwrite it. That's why a Raft leader counts replicas only for entries from its own term.
# With the bug: raftsim run figure-8 -mutant=commit-prior-term
name: figure-8
about: >
  An entry from an old term reaches a majority and is still overwritten. A later leader replicates it, and a third
  leader replaces it, so it must not be treated as committed until an entry from the leader's own term is. Clock jumps
  determine the candidates, and Appends are held back so that each server gets exactly what the figure shows.
paper: "Raft section 5.4.2 (committing entries from previous terms), Figure 8; dissertation section 3.6.2"
needs: [virtual_time]
cluster: {nodes: 5, election: [500ms, 1s]}
settings: {max_append_entries: 1, stickiness: false, fast_failover: false}

steps:
  # Entry 1 is the configuration, and entry 2 starts n1's term. Give the servers a moment to connect.
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
    within: 400ms
  - until: {converged: true}

  # (a) Entry 3 reaches only n2.
  - hold: {kind: append, from: n1, to: [n3, n4, n5]}
    as: unsent
  - put: 1
    via: n1
    wait: false
  - until: {node: n2, last_index: 3}
  - until: {held: {unsent: 3}}
  - crash: n1
  - drop: unsent

  # (b) n3 and n4 elect n5, which appends a different entry 3. That entry doesn't reach any other server.
  - hold: {kind: append, from: n5}
    as: alone
  - clock: {node: n5, jump: 2s}
  - until: {node: n5, role: leader, last_index: 3}
    within: 100ms
  - until: {held: {alone: 3}}
  - crash: n5
  - drop: alone

  # (c) n1 restarts, is reelected, and replicates its old entry 3 to a majority. Its newer entries are held back.
  - hold: {kind: append, from: n1, index: "> 3"}
    as: newer
  # n1 has to campaign twice, because the first replies only tell it the current term.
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

  # (d) n5's entry 3 has a newer term, so n2, n3, and n4 vote for n5, which overwrites the majority's entry.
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
