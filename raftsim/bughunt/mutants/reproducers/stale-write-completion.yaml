# n3's disk hangs while writing entry 3 from n1. n1 crashes, and the new leader n2 replaces that entry. When the disk
# recovers, it first completes the write of the old entry 3.
name: stale-write-completion
about: Completing a write doesn't confirm the entry that has since replaced the written one.
paper: "Raft Figure 2 (durable before responding); dissertation section 10.2.1 (writing in parallel)"

cluster: {nodes: 5, election: [500ms, 1s], prevote: false}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - disk: {node: n3, stall: forever}
  - hold: {kind: append, from: n1, to: [n2, n4, n5]}
    as: unsent
  - put: 1
    via: n1
    wait: false
  - until: {node: n3, last_index: 3}
  - until: {held: {unsent: 3}}
  - crash: n1
  - drop: unsent
  - clock: {node: n2, jump: 2s}
  - until: {leader: n2}
  - run: 50ms
  - disk: {node: n3, repair: true}
  - restart: n1
  - put: 1
  - until: {converged: true}

expect:
  - {acked: present}
