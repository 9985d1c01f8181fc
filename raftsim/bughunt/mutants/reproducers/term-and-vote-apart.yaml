# n3 voted for n1 in term 1, and n2 requests its vote in term 2. n3 loses power during the write. The term and the vote
# are a single record, so after restarting, n3 must have either both old values or both new values.
name: term-and-vote-apart
about: A voter loses power while writing its vote for a new term.
paper: "Raft Figure 2 (currentTerm and votedFor, updated on stable storage before responding)"

cluster: {nodes: 3, election: [500ms, 1s], prevote: false}
settings: {stickiness: false, fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, term: 1}
  - until: {converged: true}
  - isolate: n1
  # The power fails after one full record and part of the next.
  - disk: {node: n3, cut_power: 56}
  - clock: {node: n2, jump: 2s}
  - run: 200ms
  - restart: n3
  - heal: all
  - until: {converged: true}
  - put: 3

expect:
  - {acked: present}
