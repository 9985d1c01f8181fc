# n3 receives an Append with entries 3 to 8, and a duplicate of it much later. By then, n3 has taken a snapshot and
# compacted its log up to entry 6. It can't compare those entries, so it must assume that committed entries match.
name: compacted-taken-for-conflict
about: A delayed Append arrives after the follower has compacted the entries that it starts with.
paper: "Raft section 7 (log compaction), section 5.3 (committed entries always match)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {snapshot_threshold_entries: 10, trailing_entries: 4}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - isolate: n3
  - put: 6
    via: n1
  - hold: {kind: append, from: n1, to: n3, limit: 1}
    as: late
  - heal: all
  - until: {held: {late: 1}}
  - duplicate: late
  - put: 6
    via: n1
  - until: {converged: true}
  - run: 50ms
  - deliver: late
  - run: 50ms
  - until: {converged: true}

expect:
  - {acked: present}
