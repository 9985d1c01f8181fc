# Any server can request votes, even one that has been down for a long time. If voters simply accepted the first
# candidate, such a server could become leader and overwrite newer logs with its own. A voter therefore compares the
# candidate's log with its own, and rejects a candidate that's behind.
# With the bug: raftsim run stale-candidate -mutant=any-log-gets-the-vote
name: stale-candidate
about: >
  A server that's missing committed writes can't be elected. It may be the first to campaign, but the server that has
  the writes becomes the leader.
paper: "Raft section 5.4.1 (election restriction); Leader Completeness, Figure 3"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}

steps:
  - until: {leader: one}
    as: old
  - until: {converged: true}
  - isolate: follower:1
    as: stale
  - put: 10
    via: old

  # Two servers are left, one up to date and one stale. Make the stale server's timer expire first.
  - crash: old
  - heal: all
  - clock: {node: stale, jump: 2s}
  - until: {leader: one, not: [old]}
    within: 10s
    as: new
  - check: {node: stale, role: follower}
  - put: 10
  - restart: old
  - until: {converged: true}

expect:
  - {leader: new}
  - {acked: present}
