# One server applies entries slowly. Its log keeps up, because appending is cheap, but its state lags behind. The other
# servers aren't slowed down. A client that reads from this server has to wait until its state catches up to the read
# index.
name: slow-follower
about: >
  A follower that applies entries slowly doesn't hold up the cluster. It takes 50 ms per entry. Writes continue without
  waiting for it, and it eventually catches up.
paper: "Raft section 5.3 (a minority of slow servers need not impact performance)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
    as: chief
  - slow: {node: follower:1, apply: 50ms}
    as: lazy
  - put: {count: 40, clients: 4}
    via: chief
    wait: false
  - until: {node: lazy, applied: "< chief.applied - 20"}
    within: 1s
  - until: {leader: chief, applied: ">= 40"}
  - until: {converged: true}

expect:
  - {leader: chief}
  - {acked: present}
