# n1 rejoins with entries that no other server has. The new leader's heartbeat says that the logs match up to entry 2
# and that entry 5 is committed. But n1's entries 3 to 5 differ from the leader's.
name: commit-beyond-verified
about: A follower doesn't commit past the last entry that the leader has verified.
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
