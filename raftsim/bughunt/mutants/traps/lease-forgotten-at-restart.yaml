# The leader has a lease and is isolated. Both others restart at once, and the clock of the first jumps. The second has
# forgotten which leader it heard, and must assume that a lease is still valid.
name: lease-forgotten-at-restart
about: A voter that restarts gives its vote to nobody until a lease it may have granted must be over.
paper: "Raft dissertation section 6.4.1 (leases): followers that heard a leader wait for an election timeout"

cluster: {nodes: 3, election: [500ms, 530ms]}
settings: {lease_reads: true, fast_failover: false}

steps:
  - until: {leader: one}
    as: old
  - put: 1
  - until: {converged: true}
  - run: 300ms
  - isolate: old
  - crash: follower
    as: first
  - crash: follower
    as: second
  - restart: first
  - restart: second
  - run: 10ms
  - clock: {node: first, jump: 2s}
  - get: {count: 1000, every: 1ms}
    via: old
    wait: false
  - until: {leader: one, not: [old]}
    within: 5s
    as: new
  - put: 1
    via: new
  - run: 300ms
  - heal: all
  - until: {converged: true}

expect: {acked: present}
