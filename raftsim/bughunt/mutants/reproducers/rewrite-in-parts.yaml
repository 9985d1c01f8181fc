# Only n1 and n2 have entries 3 and 4, which are committed. n2 receives the Append with those entries again, and loses
# power during its next writes. It must not rewrite entries that it already has, because n1 has counted them.
name: rewrite-in-parts
about: An Append arrives twice, and the follower loses power before it finishes handling the duplicate.
paper: "Raft section 5.3 (only conflicting entries are deleted) and Figure 2 (AppendEntries, receiver implementation)"

cluster: {nodes: 3, election: [500ms, 1s], check_quorum: false}
settings: {fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1}
  - until: {converged: true}
  - partition: [[n1], [n2], [n3]]
  - put: {count: 2, keys: 2, clients: 2}
    via: n1
    wait: false
  - run: 50ms
  - hold: {kind: append, from: n1, to: n2, limit: 1}
    as: twice
  - heal: all
  - partition: [[n1, n2], [n3]]
  - until: {held: {twice: 1}}
  - duplicate: twice
  - until: {node: n1, committed: 4}
  # The power fails after one full record and part of the next.
  - disk: {node: n2, cut_power: 120}
  - deliver: twice
  - put: 3
    via: n1
    wait: false
  - run: 100ms
  - restart: n2
  - heal: all
  - until: {converged: true}

expect:
  - {acked: present}
