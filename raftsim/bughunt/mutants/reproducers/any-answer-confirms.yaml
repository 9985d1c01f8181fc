# n2's reply to one of n1's heartbeats is delayed. In the meantime, n2 is elected and accepts a write. A client then
# reads from n1, and the old reply arrives.
name: any-answer-confirms
about: A deposed leader receives a read. A reply that n2 sent before the read arrived can't confirm it.
paper: "Raft dissertation section 6.4 (read index): a heartbeat round after the read arrives"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - put: 1
    via: n1
  - until: {converged: true}
  - hold: {kind: append-reply, from: n2, to: n1, limit: 1}
    as: late
  - until: {held: late}
    within: 200ms
  - isolate: n1
  - clock: {node: n2, jump: 2s}
  - until: {leader: one, not: [n1]}
    within: 200ms
  - put: 1
    via: n2
  - get: {count: 1, every: 1ms}
    via: n1
    wait: false
  - run: 50ms
  - deliver: late
  - run: 50ms
  - heal: all
  - until: {converged: true}

expect: {acked: present}
