# Raft doesn't need a reliable network. A lost message is resent after a later heartbeat, and duplicates are harmless.
# Message loss costs time, but never data.
name: lossy-network
about: >
  The network drops 30% of all messages, but no acknowledged write is lost. Then the loss rate rises to 60%. Writes take
  longer, and there may be unnecessary elections, but every acknowledged write is there at the end.
paper: "Raft section 5.5 (requests are retried and idempotent); section 2 (safety does not depend on timing)"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
  - link: {from: all, to: all, loss: 30%}
  - put: {count: 40, clients: 4}
    acked: ">= 20"
    within: 60s

  - link: {from: all, to: all, loss: 60%}
  - put: {count: 10, clients: 2}
    acked: ">= 0"
    within: 20s

  - heal: all
  - until: {converged: true}
    within: 20s
  - put: 10

expect:
  - {voters: 5}
  - {acked: present}
