# The clocks of all other servers run a fifth faster than the leader's, as the settings allow. The leader is isolated
# and reads by its lease while the others elect a new leader. The lease must end before that.
name: lease-from-the-answer
about: A leader with a slow clock is cut off. Its lease ends before the others may elect another one.
paper: "Raft dissertation section 6.4.1 (leases for reads, and what they assume of clocks)"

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
