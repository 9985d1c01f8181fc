# The followers' clocks run 20% faster than the leader's, which the settings allow. The leader is isolated and serves
# reads from its lease while the other servers elect a new leader. The lease must expire first.
name: lease-from-the-answer
about: A leader with a slow clock is isolated. Its lease expires before the other servers can elect a new leader.
paper: "Raft dissertation section 6.4.1 (read leases and their assumptions about clocks)"

cluster: {nodes: 3, election: [500ms, 530ms]}
settings: {lease_reads: true, max_clock_drift: 20%, fast_failover: false}

steps:
  - until: {leader: one}
    as: old
  - clock: {node: {others: old}, rate: 1.2}
  - put: 1
  - run: 1s
  - isolate: old
  - get: {count: 1000, every: 1ms}
    via: old
    wait: false
  - until: {leader: one, not: [old]}
    within: 2s
    as: new
  - put: {count: 20, keys: 1}
    via: new
  - run: 500ms
  - heal: all
  - until: {converged: true}

expect: {acked: present}
