# A log can't grow indefinitely, so servers periodically save a snapshot of their state and compact the log. A server
# that's been down too long needs entries that no longer exist, so it gets the snapshot and then the later entries.
# With the bug: raftsim run snapshot-catch-up -mutant=log-cut-beyond-snapshot
name: snapshot-catch-up
about: >
  A server that has been down for too long catches up from a snapshot instead of the log. It then receives the rest of
  the log, and can immediately stand in for a failed leader.
paper: "Raft section 7 (log compaction), Figure 13 (InstallSnapshot)"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}
settings: {snapshot_threshold_entries: 30, trailing_entries: 5}
needs: [snapshot_install]

steps:
  - until: {leader: one}
    as: old
  - put: 10
  - crash: follower:1
    as: away
  - put: {count: 100, keys: 10, clients: 5}

  - restart: away
  - until: {converged: true}

  # Verify that it caught up by killing one of the other two servers, which had formed the majority until now.
  - crash: old
  - until: {leader: one, not: [old]}
  - put: 10
  - restart: old
  - until: {converged: true}

expect:
  - {voters: 3}
  - {acked: present}
