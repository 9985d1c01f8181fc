# The leader is isolated while it holds a lease. Both followers restart immediately, and the first one's clock jumps.
# The second has no record of its last contact with the leader, so it must assume that a lease is still valid.
name: lease-forgotten-at-restart
about: A restarted voter doesn't vote until any lease that it may have granted has expired.
paper: "Raft dissertation section 6.4.1 (leases): after hearing from a leader, followers wait an election timeout"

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
