# Before maintenance, a leader transfers leadership so that clients don't have to wait for an election timeout. It stops
# accepting writes, brings its successor up to date, and tells it to start an election immediately. If the successor
# doesn't respond, the leader must abort the transfer, because waiting indefinitely would be worse than no transfer.
# With the bug: raftsim run leadership-transfer -mutant=transfer-never-given-up
# With the bug: raftsim run leadership-transfer -mutant=writes-during-transfer
name: leadership-transfer
about: >
  Leadership is transferred to a follower without waiting for a timeout. Clients keep writing throughout. A second
  transfer targets a server that's down, so the leader aborts it and accepts writes again.
paper: "Raft dissertation section 3.10 (leadership transfer extension)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}
needs: [writes_wait_for_transfer]

steps:
  - until: {leader: one}
    as: first
  - put: {count: 30, clients: 3}
    wait: false
  - transfer: follower:1
  - until: {leader: one, not: [first]}
    within: 500ms
    as: second
  - until: {converged: true}

  - crash: first
  - transfer: first
    wait: false
  - put: 10
    via: second
    within: 5s
  - restart: first
  - until: {converged: true}

expect:
  - {leader: second}
  - {acked: present}
