# This follows one write from request to response. The Appends that carry the entry are held back so that the class can
# see exactly when the client gets its response.
name: replication
about: >
  A write. The client gets its response once a majority has the entry on disk. After that, no crash can undo it.
paper: "Raft section 5.3 (log replication)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s], prevote: false}
settings: {fast_failover: false}

steps:
  - run: 50ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: one}
    as: chief
  - until: {converged: true}
  - say: "{chief} is the leader. A client wants to store a value."
  - hold: {kind: append, from: chief}
    as: copies
  - put: x=5
    via: chief
    wait: false
  - until: {held: {copies: 2}}
  - say: >
      The leader appends the entry to its log and sends it to the others. A dashed border means it isn't committed yet.
  - ask: Can the leader respond to the client now?
  - note: If it did and then crashed, the write would be lost after the client was told that it succeeded.
  - deliver: copies
    count: 1
  - until: {node: chief, committed: 3}
  - say: >
      No. It waits until a majority has the entry on disk. Two out of three now do, so the entry is committed, its
      border turns solid, and the client gets its response.
  - deliver: copies
  - until: {converged: true}
  - say: The next message tells the others what's committed. Now every server shows the new value.
  - crash: chief
  - ask: The leader crashes. Is the value lost?
  - note: Every majority includes a server that has the entry, so a server without it can't win an election.
  - until: {leader: one}
    within: 5s
    as: next
  - get: x=5
    via: next
  - say: No. {next} was elected with the entry in its log, and still returns 5.

expect: {acked: present}
