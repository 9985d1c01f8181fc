# n1 has committed a write. n2 has the entry, but does not know that it is committed. n2 is elected, and a client reads
# from it before it has committed an entry of its own term.
name: read-before-own-commit
about: A new leader answers a read only when it knows how far the one before it had committed.
paper: "Raft section 8 and dissertation section 6.4 (a read needs a commit of the leader's own term)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
    within: 400ms
  - until: {converged: true}
  # The next heartbeat carries the new commit index. It never arrives.
  - hold: {kind: heartbeat, from: n1}
    as: news
  - put: 1
    via: n1
  - run: 50ms
  - crash: n1
  - drop: news

  # Heartbeats of n2 arrive, its first entry does not.
  - hold: {kind: append, from: n2}
    as: own
  - clock: {node: n2, jump: 2s}
  - until: {node: n2, role: leader, committed: 2}
    within: 100ms
  - get: {count: 1, every: 1ms}
    via: n2
    wait: false
  - run: 200ms
  - deliver: own
  - until: {leader: one}

expect: {acked: present}
