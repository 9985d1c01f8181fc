# A cluster grows from three servers to five and shrinks back to three while clients write. This is how you move a
# cluster to new machines without downtime. New servers join as non-voters and are promoted once they've caught up. Old
# servers are removed one at a time, with the leader last. At every step, the old and new majorities overlap.
# With the bug: raftsim run grow-and-shrink -mutant=learners-count
name: grow-and-shrink
about: >
  A cluster grows from three servers to five and back under load, without losing data. Two servers join as non-voters
  and are promoted once they've caught up. Then two of the old servers are removed, including the leader.
paper: "Raft section 6 (membership changes); dissertation sections 4.1 (one at a time) and 4.2.1 (catching up)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}
needs: [removed_server_stays_removed, linearizable_reads]

steps:
  - until: {leader: one, voters: 3}
    as: chief
  - pick: follower:1
    as: worn
  - put: {count: 40, clients: 2}
    wait: false

  - join: {count: 2, voter: false}
    as: fresh
  - promote: fresh
    retry: 10s
  - until: {voters: 5, converged: true}

  - remove: worn
  - remove: chief
  - until: {leader: one, not: [chief], voters: 3}
    within: 5s
  - put: 10
    via: leader
  - until: {converged: true}

expect:
  - {voters: 3}
  - {acked: present}
