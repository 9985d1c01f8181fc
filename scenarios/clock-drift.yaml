# A leader with a lease serves reads without contacting the other servers, because its voters have promised not to elect
# another leader for a while. That time is measured by clocks, and clocks run at different rates. The lease is shortened
# by the drift that the operator has configured, so no read is stale as long as no clock drifts by more.
# With the bug: raftsim run clock-drift -mutant=lease-from-the-answer
name: clock-drift
about: >
  A leader serves reads from its lease, and none are stale despite clock drift. The followers' clocks run 20% faster
  than the leader's, which is exactly the configured limit. The leader is isolated and keeps serving reads for a while,
  but its lease expires before the other servers are allowed to elect a new leader.
paper: "Raft dissertation section 6.4.1 (read leases and their assumptions about clocks)"

cluster: {nodes: 3, election: [500ms, 530ms]}
settings: {lease_reads: true, max_clock_drift: 20%, fast_failover: false}

steps:
  - until: {leader: one}
    as: old
  - clock: {node: {others: old}, rate: 1.2}
  - put: 1
  - run: 1s
  - check: {leader: old}

  # Keep reading from the old leader until long after its lease expires.
  - isolate: old
  - get: {count: 60, every: 20ms}
    via: old
    wait: false
  - until: {leader: one, not: [old]}
    within: 2s
    as: new
  - put: {count: 20, keys: 1}
    via: new
  - run: 1s

  - heal: all
  - until: {converged: true}
  - get: {count: 20, every: 1ms}
    via: new

expect:
  - {acked: present}
