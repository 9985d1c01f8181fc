# n2's acknowledgment of entry 3 arrives twice, the second time after n2 has acknowledged entry 4. n3 is isolated, so
# the commit index depends on n2's replies.
name: match-goes-back
about: A delayed acknowledgment doesn't move the commit index backward.
paper: "Raft section 5.3, Figure 2: matchIndex increases monotonically"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - isolate: n3
  - hold: {kind: append-reply, from: n2, to: n1, index: 3, limit: 1}
    as: stale
  - put: 1
    via: n1
    wait: false
  - until: {held: stale}
  - duplicate: stale
  - put: 1
    via: n1
  - check: {node: n1, committed: 4}
  - hold: {kind: append-reply, from: n2, to: n1}
    as: later
  - deliver: stale
  - put: 1
    via: n1
    wait: false
  - run: 50ms
    throughout: {node: n1, committed: 4}
  - deliver: later
  - heal: all
  - until: {converged: true}

expect:
  - {acked: present}
