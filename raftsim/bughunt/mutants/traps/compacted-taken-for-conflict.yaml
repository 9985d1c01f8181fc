# n3 receives an Append with the entries 3 to 8, and much later a copy of it. By then n3 has a snapshot and has removed
# the entries up to 6. It cannot compare them, and must treat committed entries as equal.
name: compacted-taken-for-conflict
about: An Append comes late, when the follower has cut its log behind the place where it begins.
paper: "Raft section 7 (log compaction), section 5.3 (what is committed agrees)"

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
