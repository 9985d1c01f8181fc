# n1 is isolated, so it doesn't know that n2 has been elected and has accepted a write. A client then reads from n1.
name: reads-unconfirmed
about: A leader that doesn't know it was deposed can't serve reads, because no majority confirms its leadership.
paper: "Raft section 8 (read-only operations); dissertation section 6.4 (read index)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - put: 1
    via: n1
  - until: {converged: true}
  - isolate: n1
  - clock: {node: n2, jump: 2s}
  - until: {leader: one, not: [n1]}
    within: 200ms
  - put: 1
    via: n2
  - get: {count: 1, every: 1ms}
    via: n1
    wait: false
  - run: 100ms
  - heal: all
  - until: {converged: true}

expect: {acked: present}
