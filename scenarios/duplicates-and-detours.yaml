# A real network can duplicate a message, or let a hundred others overtake it. An old Append can therefore arrive among
# newer ones, after the follower's log has moved past it. It must not roll the log back.
# With the bug: raftsim run duplicates-and-detours -mutant=match-goes-back
name: duplicates-and-detours
about: >
  Duplicated and badly delayed messages don't roll back any log. Writes continue through a leader change, matching log
  entries are never truncated, and no acknowledged write is lost.
paper: "Raft section 5.3 and Figure 2 (an existing entry is deleted only if it conflicts with a new one)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
  - link: {from: all, to: all, duplicate: 50%, delay: {long_tail: [2ms, 100ms]}}
  - put: {count: 100, clients: 8}
    wait: false
  - until: {leader: one, committed: ">= 40"}
  - crash: leader
    as: old
  - until: {leader: one, not: [old]}
  - restart: old
  - put: 20

  - heal: all
  - until: {converged: true}

expect:
  - {voters: 3}
  - {acked: present}
