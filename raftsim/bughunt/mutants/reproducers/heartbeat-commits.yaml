# n1's entries 3 to 5 differ from the ones that the new leader has committed. n1 receives a heartbeat that has commit
# index 5 but doesn't match its log.
name: heartbeat-commits
about: A follower whose log doesn't match the leader's ignores the commit index in a heartbeat.
paper: "Raft Figure 2, AppendEntries, receiver's rules 2 and 5"

cluster: {nodes: 3, election: [500ms, 1s], prevote: false}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - isolate: n1
  - put: {count: 3, keys: 3, clients: 3}
    via: n1
    wait: false
  - until: {node: n1, last_index: 5}
  - clock: {node: n2, jump: 2s}
  - until: {node: n2, role: leader, committed: 3}
  - put: 2
    via: n2
  - until: {node: n3, committed: 5}

  # n3 becomes the next leader. Its first Append checks whether n1 has its entry 5.
  - clock: {node: n3, jump: 2s}
  - until: {node: n3, role: leader, committed: 6}
  - hold: {kind: append, from: n3, to: n1}
    as: repair
  - heal: all
  - run: 200ms
    throughout: {node: n1, committed: 2}
  - drop: repair
  - until: {converged: true}

expect:
  - {acked: present}
