# A new server is joining but isn't reachable yet. In the meantime, the leader takes a snapshot and compacts its entire
# log, leaving no entries to send. Some implementations have hung at this point, waiting for an entry that no longer
# exists on any server.
# With the bug: raftsim run learner-behind-the-log -mutant=chunk-never-sent-again
name: learner-behind-the-log
about: >
  A new server catches up even though the log entries that it needs have been compacted. It's unreachable while the
  leader compacts them. Once it reconnects, it receives a snapshot and the rest of the log, and is promoted to voter.
paper: "Raft section 7 (InstallSnapshot); openraft issue 1828: replication to a new learner stalls after a purge"

cluster: {nodes: 3, heartbeat: 100ms, election: [500ms, 1s]}
settings: {snapshot_threshold_entries: 20, trailing_entries: 0}

steps:
  - until: {leader: one, voters: 3}
    as: chief
  - isolate: follower:1
    as: new
  - change: {new: non-voter}
  - put: {count: 60, clients: 3}
    via: chief

  - heal: all
  - until: {converged: true, voters: 2}
  # The leader rejects the promotion until it learns that the server has caught up.
  - change: {new: voter}
    retry: 10s
  - until: {converged: true, voters: 3}

  # With the other follower down, the quorum now depends on the new voter.
  - crash: follower:2
  - put: 10
    via: chief

expect:
  - {leader: chief}
  - {acked: present}
