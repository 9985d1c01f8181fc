# A follower receives a delayed duplicate of an old Append, after its log has grown. The Append ends before the
# follower's last entry and doesn't conflict with the later entries. A follower that truncated its log at the end of
# that Append would delete acknowledged entries, possibly including a copy that the leader counted toward a majority.
# With the bug: raftsim run delayed-append -mutant=any-append-cuts
name: delayed-append
about: >
  A delayed duplicate of an old message doesn't truncate the log. The follower keeps the entries that it has
  acknowledged since then, which no other follower has. This also holds after the sender has been deposed.
paper: "Raft section 5.3 (log replication), Figure 2: delete an existing entry only if it conflicts with a new one"
needs: [virtual_time]
cluster: {nodes: 3, election: [500ms, 1s]}
settings: {max_append_entries: 1, stickiness: false}
network: {reorder: false}

steps:
  # Give the servers a moment to connect.
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}

  # With n3 isolated, send n2 two entries in two Appends. Deliver both, but hold back a copy of the first.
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

  # n1 has counted n2's copy, but n2 doesn't know yet that entry 4 is committed. Now the old message arrives.
  - hold: {kind: heartbeat, from: n1, to: n2}
    as: news
  - until: {node: n1, committed: 4}
  - check: {node: n2, last_index: 4, committed: 2}
  - hold: {kind: append, from: n1, to: n2, limit: 1}
    as: older
  - deliver: stale
  - run: 50ms
    throughout: {node: n2, last_index: 4}
  - drop: news
  - heal: all
  - put: 2
    via: n1
  - until: {converged: true}

  # Deliver another old Append after its sender has been replaced. It has an older term, so it's rejected.
  - crash: n1
  - until: {leader: one, not: [n1]}
  - restart: n1
  - put: 10
  - until: {converged: true}
  - deliver: older
  - run: 300ms
    throughout:
      - {node: all, last_index: unchanged}

expect:
  - {converged: true}
  - {acked: present}
