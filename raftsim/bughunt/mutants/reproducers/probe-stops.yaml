# n1 was isolated and has a dozen entries from term 1 that no other server has. The other servers have a dozen entries
# from term 2. The leader of term 3 must find the last entry that it shares with n1.
name: probe-stops
about: A leader finds the last entry that it shares with a follower, no matter how far back it is.
paper: "Raft section 5.3: the leader decrements nextIndex and retries until the logs match"

cluster: {nodes: 3, election: [500ms, 1s], prevote: false}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - isolate: n1
  - put: {count: 12, keys: 12, clients: 12}
    via: n1
    wait: false
  - until: {node: n1, last_index: 14}
  - clock: {node: n2, jump: 2s}
  - until: {node: n2, role: leader, committed: 3}
  - put: 12
    via: n2
  - run: 100ms
  - clock: {node: n3, jump: 2s}
  - until: {node: n3, role: leader, committed: 16}
  - heal: all
  - until: {converged: true}
    within: 500ms

expect:
  - {leader: n3}
  - {acked: present}
