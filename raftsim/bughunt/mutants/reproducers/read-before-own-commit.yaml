# n1 has committed a write. n2 has the entry but doesn't know that it's committed. n2 is elected, and a client reads
# from it before it has committed an entry in its own term.
name: read-before-own-commit
about: A new leader doesn't serve reads until it knows how far the previous leader had committed.
paper: "Raft section 8 and dissertation section 6.4 (reads require a commit in the leader's own term)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
    within: 400ms
  - until: {converged: true}
  # The next heartbeat would carry the new commit index, but it never arrives.
  - hold: {kind: heartbeat, from: n1}
    as: news
  - put: 1
    via: n1
  - run: 50ms
  - crash: n1
  - drop: news

  # n2's heartbeats get through, but its first entry doesn't.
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
