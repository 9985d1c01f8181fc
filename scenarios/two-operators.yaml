# Two operators each remove a server at the same time. Either change is safe on its own, but together they could create
# two majorities that don't overlap, so a leader accepts only one change at a time. The second request either waits or
# is rejected and retried. Neither change may be silently lost.
# With the bug: raftsim run two-operators -mutant=two-changes
name: two-operators
about: >
  Two operators each remove one of five servers at the same moment, and both removals succeed. The second change starts
  once the first is committed.
paper: "Raft dissertation section 4.1 (one change at a time); ArcadeData/arcadedb issue 4795 (a lost peer list update)"

cluster: {nodes: 5, heartbeat: 100ms, election: [500ms, 1s]}
needs: [changes_are_queued, removed_server_stays_removed]

steps:
  - until: {leader: one, voters: 5}
    as: chief
  - pick: follower:1
    as: first
  - pick: follower:2
    as: second
  - put: 10

  - change: {first: remove}
    wait: false
  - change: {second: remove}
    retry: 10s
  - until: {leader: chief, voters: 3, converged: true}
  - put: 10
    via: chief

expect:
  - {leader: chief}
  - {acked: present}
