# A client sends a write, and the leader commits it but crashes before responding. If the client retries with the next
# leader, the write could be applied twice, so a payment is sent again or a counter goes up by two. To prevent this,
# every command has an ID, and the replicated state includes the IDs and responses of applied commands.
# With the bug: raftsim run retried-writes -mutant=retry-applied-twice
name: retried-writes
about: >
  A write that's sent twice is applied only once. When the leader is isolated or crashes, clients retry with the next
  leader using the same ID, and get the original response.
paper: "Raft section 8 (client interaction); dissertation section 6.3 (linearizable semantics), Figure 6.2"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}
clients:
  - {name: app, count: 4, mix: {put: 3, cas: 5, get: 2}, keys: 3, rate: 200/s, retry: same_id}
network: {delay: 10ms}

steps:
  - until: {leader: one, committed: ">= 40"}
  - isolate: leader
    as: first
  - until: {leader: one, not: [first]}
  - run: 500ms
  - heal: all
  - until: {converged: true}
  - crash: leader
    as: second
  - until: {leader: one, not: [second]}
  - run: 500ms
  - restart: second
  - until: {converged: true}

expect:
  - {exactly_once: true}
  - {linearizable: true}
