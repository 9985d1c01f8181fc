# n1 crashes after n2 receives its last entry, but before any server knows that the entry is committed. n2 becomes
# leader, and there are no more writes. n2 must still commit the entry and serve a read.
name: no-opening-entry
about: A new leader commits the entries that it inherited, without waiting for the next write.
paper: "Raft section 8: a leader commits a blank no-op entry at the start of its term"

cluster: {nodes: 3, election: [500ms, 1s], prevote: false}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {node: n1, role: leader}
  - put: 1
    via: n1
  - until: {converged: true}
  - hold: {kind: append-reply, to: n1}
    as: unheard
  - put: 1
    via: n1
    wait: false
  - run: 50ms
  - check: {node: n2, last_index: ">= 3"}
  - crash: n1
  - clock: {node: n2, jump: 2s}
  - until: {node: n2, role: leader}
  - until: {node: n2, committed: ">= 3"}
    within: 3s
  - get: {count: 1, every: 10ms}
    via: n2

expect:
  - {acked: present}
