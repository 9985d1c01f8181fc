# n2 receives two entries in two Appends, and then the first Append again. n1 has counted n2's copy of the second entry;
# n3 is isolated, so there is no other copy.
name: any-append-cuts
about: An Append that comes again ends before the last entry of its follower, and takes nothing back.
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

  # n2 has entry 4, but does not know yet that it is committed.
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
