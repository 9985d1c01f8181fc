# n1 comes back with entries that no other server has. A heartbeat of the new leader says that the logs agree up to
# entry 2 and that entry 5 is committed. The entries 3 to 5 of n1 are different ones.
name: commit-beyond-verified
about: A follower commits nothing behind the last entry that its leader has verified.
paper: "Raft Figure 2, AppendEntries, receiver's rule 5: min(leaderCommit, index of last new entry)"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false}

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

  # Only heartbeats reach n1.
  - hold: {kind: append, from: n2, to: n1}
    as: repair
  - heal: all
  - run: 200ms
    throughout: {node: n1, committed: 2}
  - deliver: repair
  - until: {converged: true}

expect:
  - {acked: present}
