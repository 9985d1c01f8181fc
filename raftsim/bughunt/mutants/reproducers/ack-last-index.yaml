# n1 rejoins with entries that no other server has, and receives a heartbeat that verifies entry 2. If n1 acknowledges
# its whole log, the new leader n2 counts two copies of its own entries 3 and 4, even though only n2 has them.
name: ack-last-index
about: A follower acknowledges only the entries that the leader has verified, not its whole log.
paper: "Raft section 5.3, Figure 2: matchIndex"

cluster: {nodes: 3, election: [500ms, 1s]}
settings: {stickiness: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}
  - isolate: n1
  - put: {count: 2, keys: 2, clients: 2}
    via: n1
    wait: false
  - until: {node: n1, last_index: 4}
  - hold: {kind: append, from: n2}
    as: alone
  - clock: {node: n2, jump: 2s}
  - until: {node: n2, role: leader}
  - put: 1
    via: n2
    wait: false
  - until: {node: n2, last_index: 4}
  - heal: all
  - run: 200ms
    throughout: {node: n2, committed: 2}
  - deliver: alone
  - until: {converged: true}

expect:
  - {acked: present}
