# n2 receives two entries in two Appends, and then receives the first Append again. n1 has already counted n2's copy of
# the second entry. n3 is isolated, so no other follower has a copy.
name: any-append-cuts
about: A duplicate Append that ends before the follower's last entry doesn't remove any entries.
paper: "Raft section 5.3; Figure 2: delete an existing entry only if it conflicts with a new one"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {max_append_entries: 1, stickiness: false}
network: {reorder: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - isolate: n3
  - hold: {kind: append, from: n1, to: n2, limit: 2}
    as: stale
  - put: {count: 2, keys: 2, clients: 2}
    via: n1
    wait: false
  - until: {held: {stale: 2}}
  - duplicate: stale
    count: 1
  - deliver: stale
    count: 1
    which: newest

  # n2 has entry 4, but doesn't know yet that it's committed.
  - hold: {kind: heartbeat, from: n1, to: n2}
    as: news
  - until: {node: n1, committed: 4}
  - check: {node: n2, last_index: 4, committed: 2}
  - deliver: stale
  - run: 50ms
    throughout: {node: n2, last_index: 4}
  - drop: news
  - heal: all
  - until: {converged: true}

expect:
  - {acked: present}
