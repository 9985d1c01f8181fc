# The leader crashes when only one of its four followers has a write. At that point, the write could go either way. It
# survives if that follower is elected, and is lost otherwise. Both outcomes are correct, because the client got an
# "unknown" result, but all servers must agree on the same one.
# With the bug: raftsim run crash-mid-replication -mutant=match-seeded
name: crash-mid-replication
about: >
  A leader crashes after replicating writes to only one of four followers. No other running server has those writes.
  Whichever server is elected, all servers agree on the outcome. None of those writes had been acknowledged.
paper: "Raft section 5.3 (inconsistencies after a leader crash), Figure 7; section 8 (what clients can know)"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
    as: old
  - put: 10
    via: old
  - until: {converged: true}

  - hold: {kind: append, from: old, to: [follower:2, follower:3, follower:4]}
    as: unsent
  - put: {count: 3, clients: 3}
    via: old
    wait: false
  - until: {held: {unsent: ">= 3"}}
  - run: 20ms
  - crash: old
  - drop: unsent

  - until: {leader: one, not: [old]}
    within: 5s
  - put: 10
  - restart: old
  - until: {converged: true}

expect:
  - {voters: 5}
  - {acked: present}
