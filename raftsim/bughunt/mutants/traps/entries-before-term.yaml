# n3 learns of term 2 by an entry of that term. It loses power while it writes. Term and entry are one record, so it
# must find both or neither when it restarts.
name: entries-before-term
about: The power of a follower is cut while it writes the first entry of a term that it did not know of.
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
  # The power fails after one record and a part of the next.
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
