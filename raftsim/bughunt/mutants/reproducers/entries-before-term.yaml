# n3 learns about term 2 from an entry in that term, and loses power while writing it. The term and the entry are a
# single record, so n3 must have both or neither when it restarts.
name: entries-before-term
about: A follower loses power while writing the first entry of a term that it hasn't seen before.
paper: "Raft Figure 2 (persistent state, updated on stable storage before responding)"

cluster: {nodes: 3, election: [500ms, 1s], prevote: false}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, term: 1}
  - until: {converged: true}
  - hold: {kind: [vote, heartbeat], from: n2, to: n3}
    as: before
  # The power fails after one full record and part of the next.
  - disk: {node: n3, cut_power: 36}
  - clock: {node: n2, jump: 2s}
  - until: {leader: n2, term: 2}
  - put: 1
    via: n2
  - run: 50ms
  - drop: before
  - restart: n3
  - until: {converged: true}
  - put: 3

expect:
  - {acked: present}
