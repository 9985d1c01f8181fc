# In 2015, Raft's author found a bug in his own dissertation. It's safe to add or remove one server at a time, because
# the majorities of two configurations that differ by one server always overlap. But an old leader's change may still be
# uncommitted when a new leader starts its own, and those two configurations can differ by two servers. The fix is one
# line: a leader doesn't start a change until it has committed an entry in its own term.
# With the bug: raftsim run first-commit-first -mutant=early-change
name: first-commit-first
about: >
  A new leader commits an entry in its own term before it changes the membership. Asked to remove a server right after
  its election, it first makes sure that no earlier leader's change can resurface, and then removes the server.
paper: "Ongaro, bug in single-server membership changes, raft-dev 2015; dissertation section 4.1"
needs: [virtual_time]
cluster: {nodes: 4, heartbeat: 100ms, election: [500ms, 1s], prevote: false}
settings: {stickiness: false}
network: {delay: 50ms}

steps:
  - run: 150ms
  - clock: {node: n1, jump: 2s}
  - until: {leader: n1, committed: 2}
  - until: {converged: true}

  # Messages take 50 ms, so n2's first entry isn't committed yet when the request arrives.
  - clock: {node: n2, jump: 2s}
  - until: {node: n2, role: leader}
  - remove: n1
    via: n2
  - until: {converged: true, voters: 3}
  - put: 3
    via: n2

expect:
  - {leader: n2}
  - {acked: present}
